"""Each function case_NAME of these modules is a case of compare.py, and its docstring is its line in the help."""
