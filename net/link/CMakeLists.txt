areg_folder(PLANTED LIBRARIES areg_net_wire)
