"""Python imports this module at its start."""
import gc

# LocalStack's imports create many objects, which the default of 2,000 would search again and again.
gc.set_threshold(100_000)
