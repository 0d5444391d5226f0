using System.Collections.Immutable;
using Fabric.Agent.Base;
using Fabric.Agent.Kubernetes;
using Fabric.Agent.Options;
using Fabric.Datapath;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Kubernetes;
using Fabric.Linux.State;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Node.Agent;

/// <summary>Detects the node's addresses and MTU, which are needed to create the control plane.</summary>
public sealed partial class Agent
{
    /// <summary>The Node object's addresses that triggered the last in-process restart.</summary>
    private ImmutableArray<IpAddress> _nodeObjectAddresses = [];

    /// <summary>
    /// This node's VTEP addresses, from the first source that has any: the options, the Node object, the previous run, or the default route's source address.
    /// </summary>
    private async Task<ImmutableArray<IpAddress>> ResolveVtepsAsync(
        StateDirectory directory, IKubernetesApi? api, CancellationToken cancellationToken)
    {
        if (!options.UnderlayAddresses.IsEmpty)
            return options.UnderlayAddresses;
        if (api is null)
            return Underlay.DefaultAddress();
        // These addresses caused the restart, so use them even if the API server is unavailable now.
        ImmutableArray<IpAddress> addresses = [.. _nodeObjectAddresses.Where(Underlay.IsLocalAddress)];
        if (addresses.IsEmpty)
        {
            var hasFallback = directory.LastVteps.Any(Underlay.IsLocalAddress) || Underlay.FindDefaultAddress() is not null;
            addresses = await NodeAddresses.FindAsync(api, options.NodeName, Underlay.IsLocalAddress, hasFallback, _log, time, cancellationToken);
        }
        if (addresses.IsEmpty)
            addresses = [.. directory.LastVteps.Where(Underlay.IsLocalAddress)];
        if (addresses.IsEmpty)
            addresses = Underlay.DefaultAddress();
        try
        {
            directory.SaveVteps(addresses);
        }
        catch (IOException e)
        {
            _log.LogWarning("the tunnel addresses could not be saved, so the next start needs the Kubernetes API: {Reason}", e.Message);
        }
        return addresses;
    }

    private async Task<NodeParameters> DetectParametersAsync(
        NodeOptions effective, StateDirectory directory, IKubernetesApi? api, ImmutableArray<IpAddress> peers, CancellationToken cancellationToken)
    {
        var vteps = await ResolveVtepsAsync(directory, api, cancellationToken);
        var withAddresses = effective with { UnderlayAddresses = vteps };
        var (smallest, largest, _) = Underlay.FindMtu(vteps, peers);
        var mtu = new PodMtu(effective, vteps);
        if (mtu.EffectiveMtu(largest.MtuBytes) is var max && options.MtuBytes > max)
            throw new AgentException($"--mtu {options.MtuBytes}: with {mtu.Encapsulation} at most {max} bytes fit through {largest.Name}; larger packets would be dropped");
        return new NodeParameters(withAddresses, directory.Uid, vteps, options.MtuBytes ?? mtu.TunnelMtu(smallest.MtuBytes),
            BootId.Read().ToString(), version) { SetsTunnelSource = Underlay.NeedsExplicitSource(vteps, peers) };
    }

    /// <summary>The peers' VTEPs. The MTU depends on them.</summary>
    private static ImmutableArray<IpAddress> PeerVteps(NodeState state) => [.. state.Tunnels.Values.SelectMany(t => t.Vteps).Distinct()];
}
