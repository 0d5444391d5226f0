using System.Collections.Immutable;
using Fabric.Messages;
using Fabric.Services;

namespace Fabric.Node.Tests.Pipeline;

/// <summary>Node 1 of a lab, whose bridge serves Services to pods, to the node itself and to clients outside.</summary>
internal sealed class HostServices(PipelineLab lab)
{
    /// <summary>Which of the node's addresses have node ports; empty: all.</summary>
    public ImmutableArray<Cidr> NodePortCidrs { get; set; } = [];

    public bool HasLocalhostPorts { get; set; }

    /// <summary>What the node needs for Services, whatever they are.</summary>
    public async Task PrepareAsync()
    {
        RouteToBridge(lab.Node1);
        await new PlannedServices(lab.Node2, lab.Node1).ApplyAsync([], lab.Pod2A);
        await ServeAsync();
    }

    /// <summary>Adds the routes of <c>--services all</c>.</summary>
    public static void RouteToBridge(PipelineNode node)
    {
        foreach (var (to, via, source) in new[]
        {
            ("10.96.0.0/12", "169.254.1.1", node.Identity(false)), ("169.254.1.0/24", "169.254.1.1", node.Identity(false)),
            ("fd00:10:96::/48", "fe80::fab", node.Identity(true)), ("100::/120", "fe80::fab", node.Identity(true)),
        })
        {
            node.Namespace.Ip("route", "replace", to, "via", via, "dev", "fabt-gw", "onlink", "src", source.ToString());
        }
    }

    /// <summary>Replaces what the node serves.</summary>
    public Task ServeAsync(params ImmutableArray<ServiceFrontend> frontends) =>
        new PlannedServices(lab.Node1, lab.Node2) { Scope = ServiceScope.All, NodePortCidrs = NodePortCidrs, HasLocalhostPorts = HasLocalhostPorts }
            .ApplyAsync(frontends, lab.Pod1A, lab.Pod1B);
}
