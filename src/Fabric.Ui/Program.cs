using Fabric.Cli;
using Fabric.Ui.Hosting;

// The CLI executes this program for "fabric ui", and passes its arguments unchanged.
CliFeatures.Install();
return await FabricCommand.RunAsync(args, UiServer.RunAsync);
