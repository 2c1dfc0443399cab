"""An MkDocs hook. The site has only docs/, so a link to another file becomes that file's path."""
import posixpath
import re


def on_page_markdown(markdown, page, **_):
    def replace(link):
        path = posixpath.normpath(f"docs/{posixpath.dirname(page.file.src_uri)}/{link[2]}")
        return link[0] if path.startswith("docs/") else f"{link[1]} (`{path}` in the repository)"

    return re.sub(r"\[([^]]+)\]\((\.\./[^)#]+)[^)]*\)", replace, markdown)
