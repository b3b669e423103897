areg_folder(PLANTED LIBRARIES areg_server_dap)
