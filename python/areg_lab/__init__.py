"""
Draws the figures and reports of experiments, and compares runs. areg-lab calls this program.

It reads the CSV files of run directories (docs/research/experiments.md). It needs no areg library; only figures need
matplotlib.
"""
