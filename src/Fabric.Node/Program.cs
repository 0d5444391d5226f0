using System.CommandLine;
using System.CommandLine.Invocation;
using Fabric.Actors;
using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.CommandLine.Output;
using Fabric.Datapath;
using Fabric.Datapath.Pipeline;
using Fabric.Messages;
using Fabric.Node.Agent;
using Fabric.Node.Checks;
using Fabric.Node.Install;

AgentFeatures.Install();
// Fail before anything is changed if the core and the features reserve the same flow table, priority, bit or mark.
ReservationCheck.Verify(AgentFeature.AllReservations);

var config = new Option<string?>("--config")
{
    Description = "A YAML file with options, their names as keys (FABRIC_CONFIG).", HelpName = "PATH",
};
var root = new RootCommand(
    "The Fabric agent: owns this node's bridge, tunnels, ports and flows, and answers the CNI binary.\n\n"
    + "Every option may also come from the environment (FABRIC_NODE_NAME for --node-name) or from a YAML file; flags override\n"
    + "the environment, which overrides the file.\n\n"
    + "Example:\n  fabric-node --node-name a --cluster-store sqlite:/var/lib/fabric/cluster.db --underlay-address 192.0.2.10");
root.Options.Add(config);
foreach (var spec in NodeOptionSpecs.All)
{
    var defaultText = spec.DefaultText ?? (spec.Default is { Length: > 0 } text ? text : "none");
    root.Options.Add(new Option<string?>(spec.Flag) { Description = $"{spec.Help} [default: {defaultText}]", HelpName = spec.Value });
}
root.SetAction(async (parsed, cancellationToken) =>
{
    var errors = new List<string>();
    var raw = RawOptions.Read(parsed, errors, refusesUnknown: true);
    NodeOptions? options;
    try
    {
        options = await StartOptions.ReadAsync(raw, errors, Environment.MachineName, Warn, TimeProvider.System, cancellationToken);
    }
    catch (AgentException e)
    {
        Warn(e.Message);
        return 1;
    }
    if (options is null)
    {
        errors.ForEach(Warn);
        return 2;
    }
    return await AgentHost.RunAsync(options, EventLoop.SystemTime, cancellationToken);
});
var checks = new CheckCommands(BuildVersion.Text, TimeProvider.System);
root.Subcommands.Add(checks.CreateCheck());
root.Subcommands.Add(checks.CreateDryRun());
root.Subcommands.Add(FindRuntimeCommand.Create());
root.Subcommands.Add(UninstallCommand.Create(TimeProvider.System));
foreach (var command in AgentFeature.All.SelectMany(feature => feature.NewCommands(TimeProvider.System)))
    root.Subcommands.Add(command);
var commandLine = root.Parse(args);
// The help is so long that it would hide the error.
if (commandLine.Action is ParseErrorAction parseError)
    parseError.ShowHelp = false;
// System.CommandLine's signal handling would kill the process after two seconds, before the agent has announced its shutdown to the cluster.
return await commandLine.InvokeAsync(new InvocationConfiguration { ProcessTerminationTimeout = null });

static void Warn(string message) => TextOutput.Stderr.WriteLine($"fabric-node: {message}");
