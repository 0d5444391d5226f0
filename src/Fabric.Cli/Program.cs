using Fabric.Cli;

CliFeatures.Install();
return await FabricCommand.RunAsync(args);
