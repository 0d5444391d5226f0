using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.CniServer;
using Fabric.Agent.CniSpec;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;
using Fabric.Messages.Cni;

namespace Fabric.Agent.Kubernetes;

/// <summary>Decides whether a pod may join the network that it names, and choose its address or MAC there. While that is unknown, the pod waits.</summary>
/// <remarks>
/// It ignores where a request comes from, because Multus turns a pod's annotations into the CNI configuration and runtimeConfig. The pools decide about
/// their own addresses. Lives on the event loop.
/// </remarks>
internal sealed class NetworkAdmission(
    IEnumerable<NetworkObjectKinds> kinds, NetworkReconciler networks, KnownNamespaces namespaces, NodeProjection projection, NodeOptions options,
    KubernetesLink link, TimeProvider time) : IAgentPart, IAddStep
{
    /// <summary>How long an ADD waits for the first lists, or for a namespace that was created together with its pod.</summary>
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(5);

    private readonly ImmutableArray<NetworkObjectWatch> _watches = [.. kinds.SelectMany(create => create())];
    private readonly ChangeSignal _needed = new(), _changed = new();

    public bool StartsBeforeRecovery => true;

    /// <summary>Watches once this node uses a virtual network. Most clusters have none.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        if (projection.State.Networks.IsEmpty)
            await _needed.WaitAsync(seen: 0, cancellationToken);
        namespaces.Start();
        await TaskGroup.RunAsync(token =>
        [
            .. _watches.Select(watch => watch.RunAsync(token)), .. _watches.Select(watch => watch.Cache.Changed.ForwardAsync(_changed, token)),
            namespaces.Changed.ForwardAsync(_changed, token),
        ], cancellationToken);
    }

    public async ValueTask<CniError?> AdmitAsync(CniRequest request, Sandbox sandbox, CancellationToken cancellationToken)
    {
        // Only root can attach a container that is no pod.
        if (request.Args.Pod is not { } pod)
            return null;
        // A repeated ADD changes nothing, and gets the same result even if the grants have changed.
        if (projection.State.Ports.GetValueOrDefault(request.Attachment!.Value)?.Request?.ConfigurationDigest == request.Configuration.Digest)
            return null;
        if (request.Configuration.VirtualNetwork is not { } name)
            return CheckDefaultNetwork(request, pod);
        var error = await CheckVirtualNetworkAsync(request, pod, name, sandbox, cancellationToken);
        return error is { Code: CniErrorCode.TryAgainLater } && WasAttached(request, pod, name) ? null : error;
    }

    /// <summary>Whether this pod had the same interface before a reboot. Like a running pod, it keeps that while its grant can't be read.</summary>
    private bool WasAttached(CniRequest request, PodRef pod, NetworkName network) =>
        projection.State.Networks.GetValueOrDefault(network) is { } joined
        && link.StoredPods?.Find(pod.Uid)?.Interfaces.Contains(StoredPod.InterfaceKey(joined.Vni, request.Configuration.Digest)) == true;

    private async Task<CniError?> CheckVirtualNetworkAsync(
        CniRequest request, PodRef pod, NetworkName name, Sandbox sandbox, CancellationToken cancellationToken)
    {
        _needed.Raise();
        var result = await networks.ReadAsync(name, cancellationToken);
        if (result is not AskResult.Replied { Reply: VirtualNetworks.Reply.Found { Network: var network } })
            return CniOutcomes.ErrorOf(result, request, request.Configuration.Ips, PortState.Absent, sandbox);
        await _changed.UntilAsync(() => Check(request, pod, network) is not { Code: CniErrorCode.TryAgainLater }, s_timeout, time, cancellationToken);
        return Check(request, pod, network);
    }

    private CniError? CheckDefaultNetwork(CniRequest request, PodRef pod)
    {
        if (options.StaticAddressNamespaces.Any(allowed => allowed == "*" || allowed == pod.Namespace))
            return null;
        var configuration = request.Configuration;
        var ofNode = configuration.Ips.Where(address => configuration.Ipam is not null || projection.State.PodCidrs.Any(cidr => cidr.Contains(address)));
        return DescribeChoice(ofNode, configuration.Mac) is { } choice
            ? Refuse(request, $"may not choose {choice} on the default network: add {pod.Namespace} to the agents' option static-address-namespaces")
            : null;
    }

    private CniError? Check(CniRequest request, PodRef pod, VirtualNetworks.Network network)
    {
        var owner = FindOwner(network);
        // Only a cluster-scoped object is certain to take precedence over those that have not been read.
        if (owner is not { Ref.Namespace: "" } && _watches.FirstOrDefault(watch => !watch.Cache.HasSynced) is { } unread)
            return Wait(request, $"{unread.Kind} can't be read from the Kubernetes API: {unread.Cache.Fault?.Reason ?? "no answer"}");
        var access = owner?.Access ?? NetworkAccess.Unset;
        var place = owner is null ? $"in a new Network object with the name and subnets of {network.Name}" : $"of {Describe(owner.Ref)}";
        if (access.NamespacesOf(network, projection.Journal.Level) is not { } selector)
            return Refuse(request, $"may not join network {network.Name}, which admits no pod: {access.Fault ?? $"set {access.SelectorField} {place}"}");
        if (LabelsFor(selector, pod.Namespace) is not { } labels)
            return Wait(request, $"the labels of the namespace {pod.Namespace} have not been read from the Kubernetes API");
        if (!selector.Matches(labels))
            return Refuse(request, $"may not join network {network.Name}: select the namespace {pod.Namespace} in {access.SelectorField} {place}");
        if (DescribeChoice(request.Configuration.Ips, request.Configuration.Mac) is { } choice && !access.AllowsStaticAddresses(network))
            return Refuse(request, $"may not choose {choice} on network {network.Name}: set {access.StaticAddressesField} {place} to true");
        return null;
    }

    /// <summary>The object that decides. A later one of the same name, perhaps in a tenant's namespace, must not widen the access.</summary>
    private NetworkObservation? FindOwner(VirtualNetworks.Network network) => _watches.SelectMany(watch => watch.Cache.Objects.Values)
        .Where(observed => observed.Owns(network))
        .OrderBy(observed => observed.Ref.Namespace.Length > 0).ThenBy(observed => observed.CreatedAt).FirstOrDefault();

    /// <summary>The labels that a selector needs; null while they are unknown. The one with the namespace's name is always known.</summary>
    private ImmutableSortedDictionary<string, string>? LabelsFor(LabelSelector selector, string ns) =>
        selector.Requirements.All(requirement => requirement.Key == NamespaceLabels.Name) ? NamespaceLabels.Of(ns) : namespaces.LabelsOf(ns);

    private static string? DescribeChoice(IEnumerable<IpAddress> addresses, MacAddress? mac) =>
        addresses.Select(address => $"the address {address}").FirstOrDefault() ?? (mac is null ? null : $"the MAC {mac}");

    private static string Describe(ObjectRef owner) => $"{owner.Kind} {(owner.Namespace.Length == 0 ? owner.Name : $"{owner.Namespace}/{owner.Name}")}";

    private static CniError Refuse(CniRequest request, string reason) =>
        CniErrors.Create(CniErrorCode.InvalidConfiguration, $"pod {request.Args.Pod} {reason}", request.Correlation);

    private static CniError Wait(CniRequest request, string reason) =>
        CniErrors.TryAgainLater($"pod {request.Args.Pod} waits to join network {request.Configuration.VirtualNetwork}: {reason}", request.Correlation);
}
