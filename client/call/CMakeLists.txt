areg_folder(PLANTED SUBFOLDERS coordination listing object watch
            LIBRARIES areg_client_runner areg_client_log areg_client_txn)
