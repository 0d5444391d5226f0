using System.Collections.Immutable;
using Fabric.Agent.Options;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Agent.Features;

/// <summary>A feature's host requirements, in addition to the core's. <c>fabric check</c> tests them before the installation.</summary>
public sealed record HostRequirements
{
    public static HostRequirements None { get; } = new();

    /// <summary>Modules of the kernel datapath. A module that is built in is found by the generic netlink family of its name.</summary>
    public ImmutableArray<string> KernelModules { get; init; } = [];

    /// <summary>The UDP ports that must be open between nodes. The ports are null while the feature is off.</summary>
    public ImmutableArray<(UdpPortSet Set, int[]? Ports)> UdpPorts { get; init; } = [];

    /// <summary>The name prefixes of other programs' network devices, such as <c>cni0</c>, that may have routes into the pod CIDRs.</summary>
    public ImmutableArray<string> PodDevices { get; init; } = [];

    /// <summary>Whether another program's route into the pod CIDRs is removed before the agent starts.</summary>
    public Func<Route, Link, bool> RemovesRoute { get; init; } = (_, _) => false;

    /// <summary>Whether the CNI configuration at a path is removed before the agent starts.</summary>
    public Func<string, bool> RemovesConfiguration { get; init; } = _ => false;

    /// <summary>The requirements of all features together.</summary>
    public static HostRequirements Of(NodeOptions options)
    {
        HostRequirements[] all = [.. AgentFeature.All.Select(feature => feature.RequirementsOf(options))];
        return new HostRequirements
        {
            KernelModules = [.. all.SelectMany(feature => feature.KernelModules)],
            UdpPorts = [.. all.SelectMany(feature => feature.UdpPorts)],
            PodDevices = [.. all.SelectMany(feature => feature.PodDevices)],
            RemovesRoute = (route, link) => all.Any(feature => feature.RemovesRoute(route, link)),
            RemovesConfiguration = path => all.Any(feature => feature.RemovesConfiguration(path)),
        };
    }
}
