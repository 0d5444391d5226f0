using System.CommandLine;
using Fabric.KubernetesApi;

var command = new RootCommand("Runs a command beside a Kubernetes API, for demos and tests.") { LabCommandLine.ApiServer(), LabCommandLine.ControlPlanes() };
return await command.Parse(args).InvokeAsync();
