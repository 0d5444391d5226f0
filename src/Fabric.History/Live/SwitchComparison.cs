using System.Collections.Immutable;
using System.Globalization;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Ovsdb.OpenVSwitch;
using OfPort = Fabric.Messages.OfPort;

namespace Fabric.History;

/// <summary>Compares the bridge with a node's journalled flows and its desired groups and ports.</summary>
public static class SwitchComparison
{
    /// <param name="texts">The state's flows in ovs-ofctl syntax, by id.</param>
    public static IEnumerable<Difference> Compare(NodeState state, ImmutableDictionary<long, string> texts, LiveSwitch live) =>
        state.Bridge.Configured is { } bridge
            ? [.. CompareFlows(state, texts, live), .. CompareGroups(state, live), .. ComparePorts(state, bridge, live.Rows)]
            : [];

    /// <summary>Whether a flow is Fabric's but deliberately not journalled. Among Fabric's flows, only those from learn actions have timeouts.</summary>
    private static bool IsLearned(Flow flow) =>
        Cookie.IsUnplanned(flow.Cookie) || (flow.IdleTimeout > 0 || flow.HardTimeout > 0) && Cookie.TryRead(flow.Cookie, out _);

    private static IEnumerable<Difference> CompareFlows(NodeState state, ImmutableDictionary<long, string> texts, LiveSwitch live)
    {
        // A flow of the same table, priority and match with other actions is one difference, not two.
        var foreign = live.Flows.Where(f => !state.Flows.Programmed.Contains(f.Key) && !IsLearned(f.Value))
            .ToLookup(f => f.Value.Key, f => f.Value);
        var changed = new HashSet<FlowKey>();
        foreach (var id in state.Flows.Programmed.Where(id => !live.Flows.ContainsKey(id)))
        {
            var text = texts.GetValueOrDefault(id);
            var actual = text is not null && Flow.TryParse(text, out var expected, out _) ? foreign[expected.Key].FirstOrDefault() : null;
            if (actual is not null)
                changed.Add(actual.Key);
            yield return new Difference(actual is null ? "flow missing" : "flow changed", actual is null ? "" : $"table {actual.Table}",
                text ?? $"flow {id}, whose text the journal has lost", actual?.ToString(), new EventReference.Text(id));
        }
        foreach (var flow in foreign.Where(f => !changed.Contains(f.Key)).SelectMany(f => f))
            yield return new Difference("foreign flow", $"table {flow.Table}", null, flow.ToString(), null);
    }

    private static IEnumerable<Difference> CompareGroups(NodeState state, LiveSwitch live)
    {
        var (actual, features) = (live.Groups.ToDictionary(group => group.Id), InstalledFeatures.Of<IGroupOwner>());
        foreach (var (group, subject, cause) in features.SelectMany(feature => feature.GroupsOf(state)))
        {
            if (!actual.Remove(group.Id, out var found) || !found.Equals(group))
                yield return new Difference(found is null ? "group missing" : "group changed", subject, group.ToString(), found?.ToString(), cause);
        }
        foreach (var group in actual.Values.Where(group => !features.Any(feature => feature.MayOwn(group, state))))
            yield return new Difference("foreign group", $"group {group.Id}", null, group.ToString(), null);
    }

    private static IEnumerable<Difference> ComparePorts(NodeState state, BridgeEvent.BridgeConfigured bridge, OpenVSwitchView rows)
    {
        var actual = rows.PortsOf(bridge.Bridge).Where(p => p.Name != bridge.Bridge).ToDictionary(p => p.Name);
        var expected = SystemPorts(bridge)
            .Concat(state.Ports.Values.Where(p => p is { Stage: PortStage.Ready, OfPort: not null }).Select(ExpectedPodPort)).ToArray();
        foreach (var port in expected)
        {
            if (!actual.Remove(port.Name, out var row) || !rows.Interfaces.TryGetValue(port.Name, out var device))
            {
                yield return new Difference("port missing", port.Name, $"ofport {port.OfPort}", null, port.Cause);
                continue;
            }
            if (device.OfPort != port.OfPort.Value)
                yield return new Difference("wrong ofport", port.Name, port.OfPort.ToString(), device.Error ?? Text(device.OfPort), port.Cause);
            if (device.HasVanished)
                yield return new Difference("device gone", port.Name, "a network device", null, port.Cause);
            if (row.Tag is { } tag)
                yield return new Difference("wrong tag", port.Name, null, Text(tag), port.Cause);
            if ((device.Type, FormatOptions(device.Options)) is var (type, options) && (type, options) != (port.Type, FormatOptions(port.Options)))
                yield return new Difference("wrong options", port.Name, $"{port.Type} {FormatOptions(port.Options)}".Trim(),
                    $"{type} {options}".Trim(), port.Cause);
        }
        // The state has neither the per-peer BFD ports nor the uplinks of provider networks, which may exist before their first pod. A port that is being
        // attached or detached may or may not exist.
        var podInterfaces = state.Ports.Values.Select(p => p.Request?.HostInterface.Value).ToHashSet();
        foreach (var (name, row) in actual.Where(p => !podInterfaces.Contains(p.Key)
            && !p.Value.ExternalIds.ContainsKey(ExternalIds.Peer) && !p.Value.ExternalIds.ContainsKey(ExternalIds.Uplink)))
        {
            var isOurs = row.ExternalIds.GetValueOrDefault(ExternalIds.Owner) == bridge.Bridge;
            yield return new Difference(isOurs ? "port of a pod that is gone" : "foreign port", name, null,
                row.ExternalIds.GetValueOrDefault(ExternalIds.Attachment) ?? "created by another program", null);
        }
    }

    private sealed record Port(string Name, OfPort OfPort, string Type, ImmutableSortedDictionary<string, string> Options, EventReference Cause);

    private static Port[] SystemPorts(BridgeEvent.BridgeConfigured bridge)
    {
        var cause = new EventReference.Event(Entities.Bridge.Id(bridge.Bridge), "bridge-configured");
        return
        [
            new(bridge.Gateway.Value, bridge.GatewayOfPort, "internal", ImmutableSortedDictionary<string, string>.Empty, cause),
            new(bridge.TunnelPort.Value, bridge.TunnelOfPort, TunnelPortSpec.TypeOf(bridge), TunnelPortSpec.OptionsOf(bridge), cause),
        ];
    }

    private static Port ExpectedPodPort(PortState port) => new(port.Request!.HostInterface.Value, port.OfPort!.Value, "",
        ImmutableSortedDictionary<string, string>.Empty, new EventReference.Event(Entities.Port.Id(port.Request.Attachment), "attachment-ready"));

    private static string FormatOptions(ImmutableSortedDictionary<string, string> options) => string.Join(' ', options.Select(o => $"{o.Key}={o.Value}"));

    private static string? Text(long? number) => number?.ToString(CultureInfo.InvariantCulture);
}
