using System.CommandLine;
using System.Runtime.InteropServices;
using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.CommandLine.Output;
using Fabric.Linux;
using Fabric.Linux.Netlink;
using Fabric.Messages.Cni;

namespace Fabric.Node.Install;

/// <summary><c>fabric-node uninstall</c></summary>
internal static class UninstallCommand
{
    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(10);

    /// <summary>Defines the command.</summary>
    public static Command Create(TimeProvider time)
    {
        var config = new Option<string?>("--config") { Description = "The agent's YAML file with options (FABRIC_CONFIG).", HelpName = "PATH" };
        var force = new Option<bool>("--force") { Description = "Continue although pods are attached. They lose their network." };
        var stay = new Option<bool>("--stay")
        {
            Description = "Retry until everything is removed, then wait for SIGTERM, so that a DaemonSet does not restart it.",
        };
        var command = new Command("uninstall",
            """
            Removes everything that the agent has installed on this host, and reports each removal.

            It refuses while an agent runs or pods are attached. It leaves Open vSwitch itself, other bridges, and files that have been edited.

            It accepts all of the agent's options, as flags, environment variables or a YAML file. It uses those below, and ignores the others.

            Examples:
              fabric-node uninstall --config /etc/fabric/fabric.yaml
              fabric-node uninstall --state-dir /var/lib/fabric
            """)
        {
            config, force, stay,
        };
        foreach (var spec in NodeOptionSpecs.All)
            command.Add(CreateAgentOption(spec));
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var errors = new List<string>();
            var raw = RawOptions.Read(parsed, errors, refusesUnknown: false);
            var options = UninstallOptions.Parse(new OptionValues(raw, errors), Environment.MachineName, parsed.GetValue(stay));
            errors.ForEach(error => TextOutput.Stderr.WriteLine($"fabric-node: {error}"));
            if (errors.Count > 0)
                return 2;
            HostCleanup[] features = [.. AgentFeature.All.Select(feature => feature.CleanupOf(raw))];
            // A feature may need the journal to find the API server, so the journal is removed last.
            using var nodeCleanup = options.NodeObject is var (api, node)
                ? new NodeObjectCleanup(IStartStep.LocateApi(api, raw, time), node, isRequired: raw.Text("kubernetes") != "auto", features, time) : null;
            Uninstallation CreateUninstallation(Action<string> report) => new(raw.Text("state-dir")!, [raw.Text("cni-socket")!, raw.Text("admin-socket")!],
                DeferredDel.DirectoryOf(raw.Text("cni-socket")!), raw.Text("ovs-db")!, new Sysctl(raw.Text("sysctl-dir")!), features, time, report)
            {
                CleanNodeObjectAsync = nodeCleanup is null ? null : nodeCleanup.RemoveAsync,
            };
            if (!parsed.GetValue(stay))
            {
                return await TryAsync(CreateUninstallation(TextOutput.Stdout.WriteLine), parsed.GetValue(force),
                    m => TextOutput.Stderr.WriteLine($"fabric-node: {m}"), cancellationToken) ? 0 : 1;
            }
            await using var probe = options.ProbeAddress is { } address ? new UninstallationProbe(address) : null;
            return await RetryThenWaitAsync(CreateUninstallation, parsed.GetValue(force), probe, time, cancellationToken);
        });
        return command;
    }

    private static async Task<int> RetryThenWaitAsync(
        Func<Action<string>, Uninstallation> create, bool force, UninstallationProbe? probe, TimeProvider time, CancellationToken cancellationToken)
    {
        using var stopping = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        // PID 1 of a container ignores signals for which it has no handler.
        using var sigterm = PosixSignalRegistration.Create(PosixSignal.SIGTERM, signal =>
        {
            signal.Cancel = true;
            stopping.Cancel();
        });
        var lastOutput = "";
        try
        {
            while (true)
            {
                var lines = new List<string>();
                var isClean = await TryAsync(create(lines.Add), force, lines.Add, stopping.Token);
                var isProbeUpdated = probe is null || await TryAsync(() => probe.PublishAsync(isClean, stopping.Token), lines.Add);
                lines.Add(isClean ? "nothing of Fabric is left on this node" : $"retrying every {RetryInterval.TotalSeconds:0} s");
                var text = string.Join('\n', lines);
                if (text != lastOutput)
                    lines.ForEach(TextOutput.Stdout.WriteLine);
                lastOutput = text;
                await Task.Delay(isClean && isProbeUpdated ? Timeout.InfiniteTimeSpan : RetryInterval, time, stopping.Token);
            }
        }
        catch (OperationCanceledException)
        {
            return 0;
        }
    }

    private static async Task<bool> TryAsync(Uninstallation uninstallation, bool force, Action<string> onError, CancellationToken cancellationToken)
    {
        var isClean = false;
        return await TryAsync(async () => isClean = await uninstallation.RunAsync(force, cancellationToken), onError) && isClean;
    }

    private static async Task<bool> TryAsync(Func<Task> step, Action<string> onError)
    {
        try
        {
            await step();
            return true;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or SystemCallException or NetlinkException)
        {
            onError(e.Message);
            return false;
        }
    }

    private static Option<string?> CreateAgentOption(OptionSpec spec)
    {
        var (help, defaultText) = (spec.Help, spec.DefaultText ?? spec.Default);
        var isProbeAddress = spec.Name == UninstallOptions.ProbeOption;
        if (isProbeAddress)
            (help, defaultText) = ("With --stay: the address that answers GET /uninstalled, with 200 once nothing is left.", "off");
        return new Option<string?>(spec.Flag)
        {
            Description = $"{help} [default: {defaultText}]", HelpName = spec.Value, Hidden = !spec.IsForUninstall && !isProbeAddress,
        };
    }
}
