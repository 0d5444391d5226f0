using System.Collections.Immutable;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.WhatIf.Agent;

/// <summary>Finds the pods at the ends of recorded flows, by their names, or else by their addresses at the time.</summary>
internal sealed class PodLookup
{
    /// <summary>A pod's record is refreshed once a minute, and conntrack reports the end of a connection late.</summary>
    private static readonly TimeSpan s_tolerance = TimeSpan.FromMinutes(3);

    private readonly Scenario _scenario;
    private readonly Dictionary<(string, string), Pod> _byName;
    private readonly HashSet<(string, string)> _inApi;
    private readonly Dictionary<string, Pod> _latest = [];
    private readonly Dictionary<string, ImmutableArray<Pod>> _variants = [];
    private readonly ILookup<IpAddress, (Pod Pod, DateTimeOffset From, DateTimeOffset Until)> _byAddress;

    public PodLookup(Scenario scenario, IEnumerable<NodeRequests> records)
    {
        _scenario = scenario;
        var recorded = records.SelectMany(node => node.Pods, (node, pod) => (Record: pod, node.Node)).OrderByDescending(entry => entry.Record.Last).ToArray();
        _byName = scenario.Pods.ToDictionary(pod => (pod.Namespace, pod.Info.Name));
        _inApi = [.. _byName.Keys];
        var periods = scenario.Pods.SelectMany(AddressesOf, (pod, address) => (address, Period: (pod, pod.Since, DateTimeOffset.MaxValue))).ToList();
        foreach (var (record, node) in recorded)
        {
            if (!_byName.TryGetValue((record.Namespace, record.Name), out var pod))
                _byName[(record.Namespace, record.Name)] = pod = scenario.Factory.FromRecord(record, node);
            _latest.TryAdd(pod.Workload, pod);
            periods.AddRange(record.Addresses.Concat(record.Attachments.Values.SelectMany(all => all))
                .Select(address => (address, (pod, record.First, record.Last + s_tolerance))));
        }
        _byAddress = periods.ToLookup(entry => entry.address, entry => entry.Period);
        foreach (var workload in scenario.LivePods.GroupBy(pod => pod.Workload))
            _variants[workload.Key] = [.. workload.DistinctBy(scenario.Budgets.VariantOf)];
    }

    /// <param name="last">When the flow was last seen.</param>
    public RecordedEnd Find(TrafficEnd end, NetworkName? network, DateTimeOffset last)
    {
        if (end.Address.Bits == 0)
            return new RecordedEnd(end, null, []) { Unknown = "its node has summed up many external addresses" };
        var pod = end.Pod is { } name ? _byName.GetValueOrDefault((end.Namespace!, name)) ?? FromLabels(end) : OwnerAt(end, network, last);
        if (pod is not null)
            return new RecordedEnd(end, pod, TodaysPodsOf(pod, end));
        var anonymous = _scenario.Factory.Anonymous;
        return end.Kind != TrafficEndKind.Pod ? new RecordedEnd(end, null, [])
            : new RecordedEnd(end, anonymous, [anonymous]) { Unknown = $"no node has a record of the pod that had {end.Address}" };
    }

    private static IEnumerable<IpAddress> AddressesOf(Pod pod) => pod.Info.Addresses.Concat(pod.Info.Networks.Values.SelectMany(all => all));

    /// <summary>Of the pods that had the address by then, the newest.</summary>
    private Pod? OwnerAt(TrafficEnd end, NetworkName? network, DateTimeOffset last) => end.Kind != TrafficEndKind.Pod && network is null ? null
        : _byAddress[end.Address].Where(owner => owner.From <= last && last <= owner.Until && IsOn(owner.Pod, network)).OrderByDescending(owner => owner.From)
            .Select(owner => owner.Pod).FirstOrDefault();

    /// <summary>Virtual networks may use the same addresses.</summary>
    private bool IsOn(Pod pod, NetworkName? network) =>
        network is null || pod.Info.Networks.Keys.Any(attachment => _scenario.Live.Attachments.GetValueOrDefault(attachment) == network);

    /// <summary>A pod whose own node has not supplied it. A flow has the labels that identify its workload.</summary>
    private Pod FromLabels(TrafficEnd end)
    {
        var record = new RecordedPod(end.Namespace!, end.Pod!, Workloads.ParseSelector(end.Labels), [end.Address],
            ImmutableSortedDictionary<string, ImmutableArray<IpAddress>>.Empty, [], default, default);
        var pod = _scenario.Factory.FromRecord(record, end.Node);
        return _byName[(pod.Namespace, pod.Info.Name)] = pod.Owner is null ? pod with { Workload = end.WorkloadName } : pod;
    }

    private ImmutableArray<Pod> TodaysPodsOf(Pod pod, TrafficEnd end)
    {
        var siblings = _variants.GetValueOrDefault(pod.Workload, []);
        if (pod.Origin == PodOrigin.Live)
        {
            return siblings.Length > 1 && RequestReader.IsInterchangeable(end)
                ? [.. siblings.Prepend(pod).DistinctBy(_scenario.Budgets.VariantOf)] : [pod];
        }
        // A StatefulSet's pod comes back under its name, unless it was scaled away.
        if (!siblings.IsEmpty)
            return pod.ControllerKind == EvaluatedKind.StatefulSet && !_inApi.Contains((pod.Namespace, pod.Info.Name)) ? [] : siblings;
        var latest = _latest.GetValueOrDefault(pod.Workload, pod);
        var template = _scenario.TemplateOf(latest.Owner);
        var isDeleted = PodFactory.IsOfDeployment(latest) && template is null && _scenario.Live.ListedKinds.Contains(EvaluatedKind.Deployment);
        // The next run of a CronJob has its template of today.
        return _variants[pod.Workload] = isDeleted ? []
            : [template is null ? latest : _scenario.Factory.WithTemplate(latest, new PodTemplate(), template) with { Origin = PodOrigin.Dormant }];
    }
}
