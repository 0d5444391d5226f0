return await new Fabric.HistoryServer.ServerCommand().RunAsync(args);
