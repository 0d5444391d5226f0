using System.CommandLine;
using Fabric.Actors;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Capture;

/// <summary>How a capture is limited, and where it goes.</summary>
/// <param name="Path">Null if the user has named no file.</param>
internal sealed record CaptureSettings(bool HasPayload, TimeSpan Duration, long MaxBytes, long MaxPackets, string? Path, bool UsesWireshark);

/// <summary>The arguments of <c>fabric capture</c>. They are all checked before anything is started or written.</summary>
internal sealed class CaptureOptions(CommonOptions common)
{
    private readonly NamespaceOptions _namespaces = new(common, NamespaceUse.Query);
    private readonly NameArgument _source = new("SRC", "Whose packets to capture", NameKinds.Target) { Arity = ArgumentArity.ZeroOrOne };
    private readonly NameArgument _target = new("DST", "Only the packets to and from", NameKinds.Target) { Arity = ArgumentArity.ZeroOrOne };
    private readonly Option<ushort?> _port = new("--port", "-p") { Description = "Only this port. A Service's port includes its target port", HelpName = "N" };
    private readonly Option<string?> _protocol = new("--proto") { Description = "Only this protocol", HelpName = "tcp|udp|sctp|icmp" };
    private readonly Option<bool> _payload = new("--payload") { Description = "Keep whole packets. Default: only the headers up to TCP, UDP or ICMP" };
    private readonly Option<bool> _underlay = new("--underlay") { Description = "Also capture on the nodes' own interfaces, with the packets inside tunnels" };
    private readonly Option<long?> _count = new("--count", "-c") { Description = "End after this many packets", HelpName = "N" };
    private readonly Option<bool> _wireshark = new("--wireshark") { Description = "Show the packets in Wireshark as they arrive, instead of writing a file" };

    private readonly Option<string[]> _interfaces = new("--interface", "-i")
    {
        Description = "Capture on this interface of the pods or nodes, such as lo or net1; repeatable. Default: a pod's interfaces from Fabric",
        HelpName = "NAME",
    };

    private readonly Option<string?> _duration = new("--duration") { Description = "End after this time, at most 24h. Default: 60s", HelpName = "TIME" };

    private readonly Option<string?> _maxSize = new("--max-size")
    {
        Description = "End when the file has this size, at most 10GiB. Default: 100MiB", HelpName = "SIZE",
    };

    private readonly Option<string?> _write = new("--write", "-w")
    {
        Description = "The pcapng file to write; - is standard output. Default: a new file capture-TIME.pcapng", HelpName = "FILE",
    };

    public Option<string[]> NodeSockets { get; } = new("--node-socket")
    {
        Description = "Without Kubernetes: another node's admin socket, forwarded to this machine by ssh -L; repeatable", HelpName = "PATH",
    };

    public ThroughKubectlOption ThroughKubectl { get; } = new();

    public void AddTo(Command command)
    {
        command.Add(_source);
        command.Add(_target);
        _namespaces.AddTo(command);
        _protocol.AcceptOnlyFromAmong("tcp", "udp", "sctp", "icmp");
        Option[] options = [_port, _protocol, _payload, _underlay, _interfaces, _duration, _maxSize, _count, _write, _wireshark, NodeSockets, ThroughKubectl];
        foreach (var option in options)
            command.Add(option);
    }

    /// <exception cref="CommandException">An argument is invalid.</exception>
    public CaptureQuery ReadQuery(ParseResult parsed)
    {
        var (scope, from, to) = (_namespaces.Read(parsed), _source.TextOf(parsed), _target.TextOf(parsed));
        var source = scope.ReadName(parsed, _source, to is null ? NameKinds.Target : NameKinds.Source);
        var target = scope.ForTarget(source).ReadName(parsed, _target);
        var port = (target ?? source)?.ResolvePort(parsed.GetValue(_port)) ?? parsed.GetValue(_port);
        var protocol = parsed.GetValue(_protocol) is { } text ? PacketDescription.ParseProtocol(text) : (PacketProtocol?)null;
        var interfaces = parsed.GetValue(_interfaces) ?? [];
        var nodes = (parsed.GetValue(common.Node) ?? "").Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
        Require(source is not null || scope.IsExplicit || scope.IsAll, "name what to capture, such as deploy/web, or all pods of a namespace with -n");
        Require((target ?? source)?.IsLocalhost != true, $"'{to ?? from}' is inside a pod: name only the pod, with --interface lo");
        Require(port != 0, "--port 0 is not a number from 1 to 65535");
        Require(port is null || protocol != PacketProtocol.Icmp, "ICMP has no ports: leave out the port or --proto icmp");
        Require(nodes.Length == 0 || !parsed.GetValue(common.AllNodes), "--node and --all-nodes exclude each other");
        Require(nodes.Length <= CaptureLimits.MaxNodes, $"--node names {nodes.Length} nodes, and the limit is {CaptureLimits.MaxNodes}");
        foreach (var name in interfaces)
            Require(InterfaceName.Validate(name) is null, $"--interface '{name}': {InterfaceName.Validate(name)}");
        return new CaptureQuery(from, to, scope.IsAll && source is null ? null : scope.Name, scope.Selected, protocol, port,
            parsed.GetValue(_underlay), [.. interfaces.Distinct()], [.. nodes.Distinct().Select(CommonOptions.ParseNode)], parsed.GetValue(common.AllNodes));
    }

    /// <exception cref="CommandException">An argument is invalid.</exception>
    public CaptureSettings ReadSettings(ParseResult parsed)
    {
        var (duration, maxBytes, path) = (CaptureLimits.DefaultDuration, CaptureLimits.DefaultBytes, parsed.GetValue(_write));
        if (parsed.GetValue(_duration) is { } time)
        {
            Require(Retention.TryParseAge(time, out duration) && duration > TimeSpan.Zero && duration <= CaptureLimits.MaxDuration,
                $"--duration '{time}' must be a number with s, m or h from 1s to 24h, like 30s");
        }
        if (parsed.GetValue(_maxSize) is { } size)
        {
            Require(Retention.TryParseSize(size, out maxBytes) && maxBytes is >= CaptureLimits.MinBytes and <= CaptureLimits.MaxBytes,
                $"--max-size '{size}' must be {Retention.SizeRule}, from {Humanize.Bytes(CaptureLimits.MinBytes)} to {Humanize.Bytes(CaptureLimits.MaxBytes)}");
        }
        Require(parsed.GetValue(_count) is null or > 0, $"--count {parsed.GetValue(_count)} must be at least 1");
        Require(path is null || !parsed.GetValue(_wireshark), "--write and --wireshark exclude each other: Wireshark can save what it shows");
        Require(path != CaptureOutput.StandardOutput || Console.IsOutputRedirected, "-w - writes binary data: pipe it into a program, as in | tshark -r -");
        return new CaptureSettings(parsed.GetValue(_payload), duration, maxBytes, parsed.GetValue(_count) ?? long.MaxValue, path, parsed.GetValue(_wireshark));
    }

    private static void Require(bool condition, string problem)
    {
        if (!condition)
            throw new CommandException(ExitCode.Usage, problem);
    }
}
