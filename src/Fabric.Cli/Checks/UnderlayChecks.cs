using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>A node, with its host-network test pod and its underlay addresses and ports.</summary>
internal sealed record UnderlayHost(string Node, TemporaryPod Pod, NodeUnderlay Underlay);

/// <summary>Checks before installation that the agent's ports are free and reachable: each node listens on them, and probes the next node.</summary>
internal sealed class UnderlayChecks(CheckRun run)
{
    private const string OverlayPort = "overlay-port", PathMtu = "underlay-mtu";

    public async Task<List<CheckResult>> RunAsync(UnderlayHost[] hosts)
    {
        var sessions = hosts.Select(host => new ProbeSession(run.Kubectl, host.Pod, run.ProbeToken)).ToList();
        try
        {
            var ports = await Task.WhenAll(hosts.Select((host, i) => ListenAsync(host, sessions[i])));
            int[] open = [.. Enumerable.Range(0, hosts.Length).Where(i => ports[i].Status == CheckStatus.Passed)];
            var paths = open.Length < 2
                ? [] : await Task.WhenAll(open.Select((i, at) => SendAsync(hosts[i], sessions[i], hosts[open[(at + 1) % open.Length]])));
            return [.. ports, .. paths.SelectMany(results => results)];
        }
        finally
        {
            await ProbeSession.CloseAsync(sessions);
        }
    }

    private async Task<CheckResult> ListenAsync(UnderlayHost host, ProbeSession session)
    {
        var underlay = host.Underlay;
        // With several NICs, a reply from the wildcard address could have a source address other than the request's destination.
        Listener[] listeners =
        [
            .. InstalledFeatures.Of<UdpPortSet>().SelectMany(set => set.Ports.ReadFrom(underlay) ?? []).Prepend(underlay.OverlayPort)
                .SelectMany(_ => underlay.Addresses, (port, address) => new Listener(IsUdp: true, port, address))
                .Concat(underlay.OtherPorts.Prepend(underlay.AgentPort).Select(port => new Listener(IsUdp: false, port))).Where(listener => listener.Port > 0),
        ];
        var errors = (await session.ListenAsync(listeners, run.Interrupted)).ListenerErrors;
        string[] names = [.. listeners.Select(listener => $"{(listener.IsUdp ? "UDP" : "TCP")} {listener.Port}")];
        string[] taken = [.. names.Zip(errors).Where(port => port.Second is not null).Select(port => $"{port.First}: {port.Second}").Distinct()];
        return (taken.Length == 0 ? CheckResult.Pass("free-ports", string.Join(", ", names.Distinct()))
            : CheckResult.Fail("free-ports", string.Join("; ", taken),
                "stop the program that uses the port (ss -tulpn), or choose another port")) with { Node = host.Node };
    }

    private async Task<IEnumerable<CheckResult>> SendAsync(UnderlayHost from, ProbeSession session, UnderlayHost to)
    {
        var (local, peer) = (from.Underlay, to.Underlay);
        // The agent tunnels over the first family that both nodes have.
        if (peer.Addresses.Where(a => local.Addresses.Any(o => o.IsV6 == a.IsV6)).ToList() is not [var address, ..])
            return [new(OverlayPort, from.Node, CheckStatus.Failed, $"the node has no IP family in common with {to.Node}",
                "give all nodes an address of one family")];
        var size = Math.Min(local.PacketBytes, peer.PacketBytes);
        Probe[] probes = [new(ProbeKind.Tcp, address, peer.AgentPort), new(ProbeKind.UdpWhole, address, peer.OverlayPort, size)];
        probes = [.. probes.Where(probe => probe.Port > 0)];
        var results = probes.Zip(await session.SendAsync(probes, run.Interrupted)).ToDictionary(sent => sent.First.Kind, sent => sent.Second);
        var target = $"{to.Node} ({address})";
        var (tcp, udp) = (results.GetValueOrDefault(ProbeKind.Tcp), results.GetValueOrDefault(ProbeKind.UdpWhole));
        List<CheckResult> found =
        [
            OverlayPortResult(udp, peer.OverlayPort, target),
            PathMtuResult(udp, size, local.OverheadBytes, target),
            tcp is null ? CheckResult.Skip(ControlPathChecks.AgentPort, "remoting-address is off")
                : ControlPathChecks.AgentPortResult(tcp.Error, peer.AgentPort, target),
        ];
        foreach (var set in InstalledFeatures.Of<UdpPortSet>())
        {
            if (set.Ports.ReadFrom(peer) is [_, ..] ports)
                found.Add(await SendToPortsAsync(session, set.CheckName, address, ports, target));
        }
        return found.Select(result => result with { Node = from.Node });
    }

    private static CheckResult OverlayPortResult(ProbeResult? udp, int port, string target) => udp switch
    {
        null => CheckResult.Skip(OverlayPort, "GRE is checked only after the installation"),
        { Error: not null, LargestBytes: null } =>
            CheckResult.Fail(OverlayPort, $"UDP port {port} of {target} is blocked: {udp.Error}", $"allow UDP port {port} between all nodes"),
        _ => CheckResult.Pass(OverlayPort, $"UDP {port} is open between nodes"),
    };

    private static CheckResult PathMtuResult(ProbeResult? udp, int size, int overheadBytes, string target) => udp switch
    {
        { LargestBytes: { } largest } => CheckResult.Fail(PathMtu, $"packets to {target} are lost above {largest} bytes, and tunnels send {size}",
            $"raise the underlay's MTU, or set options.mtu={largest - overheadBytes}"),
        { Error: null } => CheckResult.Pass(PathMtu, $"{size} bytes pass between nodes"),
        _ => CheckResult.Skip(PathMtu, "the path MTU can be probed only through an open UDP overlay port"),
    };

    private async Task<CheckResult> SendToPortsAsync(ProbeSession session, string name, IpAddress address, int[] ports, string target)
    {
        var results = await session.SendAsync([.. ports.Select(port => new Probe(ProbeKind.Udp, address, port))], run.Interrupted);
        var portRange = $"{ports[0]} to {ports[^1]}";
        var blocked = string.Join(", ", ports.Zip(results).Where(p => p.Second.Error is not null).Select(p => p.First));
        return blocked.Length == 0 ? CheckResult.Pass(name, $"UDP {portRange} are open between nodes")
            : CheckResult.Fail(name, $"UDP port {blocked} of {target} is blocked", $"allow UDP ports {portRange} between all nodes");
    }
}
