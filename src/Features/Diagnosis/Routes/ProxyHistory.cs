using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;
using Fabric.Services;

namespace Fabric.Diagnosis;

/// <summary>How a node's Service proxy worked for a time.</summary>
/// <param name="LegacyScope">See <see cref="ServiceConnection.LegacyScope"/>.</param>
internal sealed record ProxySettings(ServiceScope? LegacyScope, string? Zone);

/// <summary>Reads the nodes' <see cref="ProxySettings"/> and host ports from their journals of Services.</summary>
internal sealed class ProxyHistory(EvidenceSource source)
{
    private readonly Dictionary<NodeName, List<(Period, ProxySettings)>> _read = [];
    private readonly Dictionary<NodeName, ImmutableArray<IpAddress>> _addresses = [];

    /// <returns>Periods that cover all time. A node whose journal can't be read is taken to be like the local node, and in no zone.</returns>
    public async Task<List<(Period Period, ProxySettings Settings)>> OfAsync(NodeName node)
    {
        if (_read.TryGetValue(node, out var known))
            return known;
        if ((await source.GetJournalsAsync([node])).TryGetValue(node, out var journal))
            return _read[node] = await ReadAsync(journal);
        return _read[node] = node == source.LocalNode ? [(Period.Always, new ProxySettings(null, null))]
            : (await OfAsync(source.LocalNode)).ConvertAll(entry => (entry.Period, entry.Settings with { Zone = null }));
    }

    /// <returns>Empty if the node's journal can't be read.</returns>
    public async Task<List<(Period Period, PodHostPort Mapping)>> HostPortsOfAsync(NodeName node)
    {
        if (!(await source.GetJournalsAsync([node])).TryGetValue(node, out var journal))
            return [];
        var (excerpt, log) = (await ExcerptOfAsync(journal), new PeriodLog<NodeName, PodHostPort>());
        log.Set(node, DateTimeOffset.MinValue, ((ServiceState)excerpt.InitialState).HostPorts ?? []);
        foreach (var (at, e) in excerpt.Events)
        {
            if (e is ServicesChanged { HostPorts: { } hostPorts })
                log.Set(node, at, hostPorts);
        }
        return [.. log.All];
    }

    /// <summary>The node's own addresses at the end of its journal; none if that can't be read.</summary>
    public async Task<ImmutableArray<IpAddress>> AddressesOfAsync(NodeName node)
    {
        if (_addresses.TryGetValue(node, out var known))
            return known;
        if (!(await source.GetJournalsAsync([node])).TryGetValue(node, out var journal))
            return [];
        await using var history = await NodeHistory.OpenAsync(journal, source.Cancellation);
        return _addresses[node] = LocalNodeAddresses.Of((await history.StateAtAsync(at: null, source.Cancellation)).State.Bridge.Configured);
    }

    private Task<JournalExcerpt> ExcerptOfAsync(string journal) =>
        JournalExcerpt.ReadAsync(ServiceHistory.Instance, journal, source.Range.Since, source.Range.Until, source.Cancellation);

    private async Task<List<(Period, ProxySettings)>> ReadAsync(string journal)
    {
        var excerpt = await ExcerptOfAsync(journal);
        var (state, log) = ((ServiceState)excerpt.InitialState, new PeriodLog<string, ProxySettings>());
        log.Set(journal, DateTimeOffset.MinValue, SettingsOf(state));
        foreach (var (at, e) in excerpt.Events)
        {
            if (e is ServicesChanged change and not { Scope: null, Profile: null })
                log.Set(journal, at, SettingsOf(state = state.Apply(0, change)));
        }
        return [.. log.All];

        static ProxySettings SettingsOf(ServiceState state) => new(state.LegacyScope, state.Profile?.Zone);
    }
}
