using System.CommandLine;
using System.Text.Json;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.CommandLine.Output;
using Fabric.History;
using Fabric.Messages;
using Fabric.Node.Install;

namespace Fabric.Node.Checks;

/// <summary>The commands that <c>fabric check</c> runs on each node. They take the agent's options, print JSON, and change nothing.</summary>
public sealed class CheckCommands(string version, TimeProvider time)
{
    private readonly Option<string?> _config = new("--config") { Description = "The agent's YAML file with options (FABRIC_CONFIG).", HelpName = "PATH" };

    private readonly Option<string> _host = new("--host")
    {
        Description = "The directory where the host's root directory is mounted.", HelpName = "DIR", DefaultValueFactory = _ => "/",
    };

    /// <summary><c>fabric-node check</c></summary>
    public Command CreateCheck()
    {
        var nodeAddresses = AddressOption("--node-address", "An InternalIP of this node's Node object.");
        var peers = AddressOption("--peer-address", "An address of another node.");
        var installsOvs = new Option<bool>("--installs-ovs") { Description = "Open vSwitch will be installed in pods." };
        var command = new Command("check", "Checks whether this host can run the agent. fabric check runs it on each node.\n\n"
            + "Example:\n  fabric-node check --config /etc/fabric/fabric.yaml") { _config, _host, nodeAddresses, peers, installsOvs };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            if (ReadOptions(parsed, out _) is not { } options)
                return 2;
            var (host, mounts) = (HostOf(parsed), File.ReadAllText("/proc/self/mountinfo"));
            var inspection = new HostInspection(host.Resolve, CniConfigurationCheck.FindConfDir(host, mounts));
            var network = new NetworkChecks(options, parsed.GetValue(nodeAddresses) ?? [], parsed.GetValue(peers) ?? []);
            var report = new NodeReport(
            [
                KernelChecks.CheckModules(options, host, File.ReadAllText("/proc/sys/kernel/osrelease").Trim(), Linux.Netlink.GenericNetlink.HasFamily),
                KernelChecks.CheckNftables(),
                await OvsCheck.RunAsync(options, host, parsed.GetValue(installsOvs), time, cancellationToken),
                .. network.Run(),
                FirewallCheck.Run(),
                .. CniConfigurationCheck.Run(options, host, mounts),
                .. AgentFeature.All.SelectMany(feature => feature.CheckHost(options, inspection)),
            ], network.Underlay) { NeighborTables = network.NeighborTables() };
            TextOutput.Stdout.WriteLine(JsonSerializer.Serialize(report, CheckJson.Default.NodeReport));
            return report.Results.Any(r => r.Status == CheckStatus.Failed) ? 1 : 0;
        });
        return command;
    }

    /// <summary><c>fabric-node dry-run</c></summary>
    public Command CreateDryRun()
    {
        var command = new Command("dry-run", "Replays this node's journal, and lists the flows and verdicts that this version would change. "
            + "fabric check upgrade runs it on each node.\n\nExample:\n  fabric-node dry-run --config /etc/fabric/fabric.yaml") { _config, _host };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            if (ReadOptions(parsed, out var raw) is not { } options)
                return 2;
            try
            {
                var journal = Path.Combine(options.StateDir, StateDirectory.JournalName);
                var journalPath = HostOf(parsed).Resolve(journal) ?? throw new HistoryException($"there is no journal at {journal}");
                // Values that a feature reads from the cluster at the agent's start are unknown here.
                var isComplete = !InstalledFeatures.Of<IStartStep>().Any(step => step.UsesApi(raw));
                // With only a state directory, compare just the flows: the other options are defaults, not proposed values.
                var hasOptions = NodeOptionSpecs.All.Any(spec => spec.Name != "state-dir" && !raw.IsDefault(spec.Name));
                var dryRun = new DryRun(options, areOptionsProposed: hasOptions, journalPath, version, time);
                if (isComplete && hasOptions && await dryRun.ValidateOptionsAsync(cancellationToken) is [_, ..] refusals)
                {
                    foreach (var refusal in refusals)
                        TextOutput.Stderr.WriteLine($"fabric-node: {refusal}");
                    return 2;
                }
                var report = await dryRun.RunAsync(cancellationToken);
                TextOutput.Stdout.WriteLine(JsonSerializer.Serialize(report, CheckJson.Default.DryRunReport));
                return 0;
            }
            catch (Exception e) when (e is HistoryException or JournalException)
            {
                TextOutput.Stderr.WriteLine($"fabric-node: {e.Message}");
                return 1;
            }
        });
        return command;
    }

    private static Option<IpAddress[]> AddressOption(string name, string description) => new(name)
    {
        Description = description,
        HelpName = "ADDR",
        CustomParser = result =>
        {
            var invalid = result.Tokens.Where(t => !IpAddress.TryParse(t.Value, null, out _)).ToList();
            foreach (var token in invalid)
                result.AddError($"{name}: '{token.Value}' is not an IP address");
            return invalid.Count > 0 ? [] : [.. result.Tokens.Select(t => IpAddress.Parse(t.Value))];
        },
    };

    private HostFileSystem HostOf(ParseResult parsed) => new(parsed.GetValue(_host)!.TrimEnd('/'));

    /// <returns>Null if the options are invalid; the errors have then been printed.</returns>
    private NodeOptions? ReadOptions(ParseResult parsed, out RawOptions raw)
    {
        var errors = new List<string>();
        raw = RawOptions.Read(parsed, errors, refusesUnknown: true);
        var options = new NodeOptionsParser(raw, errors).Parse(Environment.MachineName);
        errors.ForEach(error => TextOutput.Stderr.WriteLine($"fabric-node: {error}"));
        return options;
    }
}
