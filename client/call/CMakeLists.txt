areg_folder(PLANTED SUBFOLDERS coordination listing object watch
            LIBRARIES areg_client_engine areg_client_log areg_client_txn)
