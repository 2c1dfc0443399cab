"""MkDocs hooks that adapt pages which are written for GitHub's Markdown."""
import posixpath
import re

from mkdocs.structure.files import File


def on_files(files, config):
    """Adds the sample report, which build-site has rendered."""
    files.append(File.generated(config, "sample/report.html", abs_src_path=".drill/sample/report.html"))
    return files


def on_page_markdown(markdown, page, **_):
    markdown = replace_outer_links(markdown, posixpath.dirname(page.file.src_uri))
    return indent_list_items(markdown)


def replace_outer_links(markdown, folder):
    """The site has only docs/, so a link to another file becomes that file's path."""

    def replace(link):
        path = posixpath.normpath(f"docs/{folder}/{link[2]}")
        return link[0] if path.startswith("docs/") else f"{link[1]} (`{path}` in the repository)"

    return re.sub(r"\[([^]]+)\]\((\.\./[^)#]+)[^)]*\)", replace, markdown)


def indent_list_items(markdown):
    """MkDocs ends a list at a block with three spaces, and would then number each step as 1."""

    def indent(item):
        return item[0].replace("\n   ", "\n    ")

    return re.sub(r"^\d\. .*\n+   \S.*\n(?:   .*\n|\n)*", indent, markdown, flags=re.MULTILINE)
