using System.Collections.Immutable;
using System.CommandLine;
using System.Runtime.InteropServices;
using System.Text.Json;
using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.CommandLine;
using Fabric.CommandLine.Output;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Compatibility.Agent;

/// <summary><c>fabric-node remove-cilium</c></summary>
internal sealed class RemoveCiliumCommand(TimeProvider time)
{
    /// <summary>It is also how long Cilium's agent must stay away: an update of its DaemonSet leaves the node without a pod for a moment.</summary>
    private static readonly TimeSpan s_pollInterval = TimeSpan.FromSeconds(3);

    private readonly Dictionary<string, Option<string?>> _shared = ((string[])["node-name", "cluster-cidr", "kubernetes"]).Select(NodeOptionSpecs.Get)
        .ToDictionary(spec => spec.Name, spec => new Option<string?>(spec.Flag) { Description = $"Same as for the agent: {spec.Help}", HelpName = spec.Value });

    private readonly Option<string?> _config = new("--config") { Description = "The agent's YAML file with options (FABRIC_CONFIG).", HelpName = "PATH" };
    private readonly Option<string> _cniConf = DirectoryOption("--cni-conf-dir", "The container runtime's CNI configurations.", "/etc/cni/net.d");
    private readonly Option<string> _bpf = DirectoryOption("--bpf-dir", "The host's BPF file system.", "/sys/fs/bpf");
    private readonly Option<string> _run = DirectoryOption("--run-dir", "The host's /run.", "/run");
    private readonly Option<bool> _force = new("--force") { Description = "Continue although pods are attached to Cilium. They lose their network." };
    private readonly Option<bool> _wait = new("--wait") { Description = "Wait until Cilium's agent and pods are gone, and retry after errors." };
    private readonly Option<bool> _dryRun = new("--dry-run") { Description = "Only list what would be removed." };
    private readonly Option<string> _output =
        new Option<string>("--output", "-o") { Description = "The output format.", DefaultValueFactory = _ => "text" }.AcceptOnlyFromAmong("text", "json");

    public Command Create()
    {
        var command = new Command("remove-cilium",
            $"""
            Removes what Cilium has left on this host: devices, routes, routing rules, iptables chains, BPF programs and its CNI configuration.

            Exit code {ExitCode.Failure}: Cilium's agent runs, pods are attached to it, or something can't be removed.

            Examples:
              fabric-node remove-cilium --cluster-cidr 10.244.0.0/16 --dry-run
              fabric-node remove-cilium --config /etc/fabric/fabric.yaml --wait
            """)
        {
            _config, _cniConf, _bpf, _run, _force, _wait, _dryRun, _output,
        };
        foreach (var option in _shared.Values)
            command.Add(option);
        command.SetAction(RunAsync);
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var errors = new List<string>();
        var raw = RawOptions.Read(parsed, errors, refusesUnknown: false);
        var values = new OptionValues(raw, errors);
        ImmutableArray<Cidr>? cidrs = raw.Text("cluster-cidr") == ClusterCidrDetector.Auto ? null : values.Cidrs("cluster-cidr", required: true);
        var (node, target) = (raw.Text("node-name") ?? Environment.MachineName.ToLowerInvariant(), NodeOptionsParser.KubernetesOf(raw));
        if (NodeName.Validate(node) is { } fault)
            values.Fail("node-name", $"'{node}' {fault}");
        if (target is null && raw.Text("kubernetes") is not ("auto" or "off"))
            values.Fail("kubernetes", $"'{raw.Text("kubernetes")}' must be auto, off, in-cluster or the absolute path of a kubeconfig");
        if (parsed.GetValue(_wait) && parsed.GetValue(_dryRun))
            errors.Add("--wait and --dry-run exclude each other");
        errors.ForEach(Warn);
        if (errors.Count > 0)
            return ExitCode.Usage;

        KubernetesApi? api = null;
        var directories = new HostDirectories(parsed.GetValue(_cniConf), parsed.GetValue(_bpf), parsed.GetValue(_run)!);
        var cleanup = new CiliumCleanup(directories, node, cidrs,
            () => api ??= target is null ? null : KubernetesApi.Open(IStartStep.LocateApi(target, raw, time), time, Random.Shared.NextDouble))
        {
            IsForced = parsed.GetValue(_force),
        };
        try
        {
            var mode = parsed.GetValue(_dryRun) ? CleanupMode.DryRun : CleanupMode.Remove;
            var result = await (parsed.GetValue(_wait) ? WaitAsync(cleanup, cancellationToken) : cleanup.RunAsync(mode, cancellationToken));
            Print(result, parsed);
            return result.Obstacle is null ? ExitCode.Ok : ExitCode.Failure;
        }
        finally
        {
            api?.Dispose();
        }
    }

    private async Task<CiliumCleanupResult> WaitAsync(CiliumCleanup cleanup, CancellationToken cancellationToken)
    {
        using var stopping = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        // PID 1 of a container ignores signals for which it has no handler.
        using var sigterm = PosixSignalRegistration.Create(PosixSignal.SIGTERM, signal =>
        {
            signal.Cancel = true;
            stopping.Cancel();
        });
        var removed = ImmutableArray<RemovedLeftover>.Empty;
        var (isClear, reported) = (false, (string?)null);
        try
        {
            while (true)
            {
                var result = await cleanup.RunAsync(isClear ? CleanupMode.Remove : CleanupMode.Probe, stopping.Token);
                removed = isClear ? removed.AddRange(result.Leftovers) : removed;
                if (result.Obstacle is null && (isClear || result.Leftovers.IsEmpty))
                    return new CiliumCleanupResult(removed, null);
                if (result.Obstacle is not null && result.Obstacle != reported)
                    Warn($"waiting: {result.Obstacle}");
                (isClear, reported) = (result.Obstacle is null, result.Obstacle ?? reported);
                await Task.Delay(s_pollInterval, time, stopping.Token);
            }
        }
        catch (OperationCanceledException)
        {
            return new CiliumCleanupResult(removed, "stopped while waiting");
        }
    }

    private void Print(CiliumCleanupResult result, ParseResult parsed)
    {
        if (parsed.GetValue(_output) == "json")
        {
            TextOutput.Stdout.WriteLine(JsonSerializer.Serialize(result, CiliumCleanupJson.Default.CiliumCleanupResult));
            return;
        }
        var isDryRun = parsed.GetValue(_dryRun);
        var table = new Table(isDryRun ? "WOULD REMOVE" : "REMOVED", "NAME");
        foreach (var leftover in result.Leftovers)
            table.Add(leftover.Kind, leftover.Name);
        if (!result.Leftovers.IsEmpty)
            table.Write(TextOutput.Stdout);
        if (result.Obstacle is not null)
            Warn(result.Obstacle);
        else if (!isDryRun || result.Leftovers.IsEmpty)
            TextOutput.Stdout.WriteLine("nothing of Cilium is left on this node");
    }

    private static Option<string> DirectoryOption(string name, string description, string defaultPath)
    {
        var option = new Option<string>(name) { Description = description, HelpName = "DIR", DefaultValueFactory = _ => defaultPath };
        // A mistyped directory would hide the running agent, or leave programs attached.
        option.Validators.Add(result =>
        {
            if (result.Tokens is [var given] && !Directory.Exists(given.Value))
                result.AddError($"{name}: there is no directory '{given.Value}'; give the path at which this process sees the host's {defaultPath}");
        });
        return option;
    }

    private static void Warn(string message) => TextOutput.Stderr.WriteLine($"fabric-node: {message}");
}
