using System.Net;
using Fabric.EndToEnd.Model;

namespace Fabric.EndToEnd.Incidents;

[CollectionDefinition(nameof(IncidentLab))]
public sealed class IncidentLabFixture : ICollectionFixture<IncidentLab>;

/// <summary>Two nodes, of which the second has kube-proxy, with an external server and pools of virtual IPs.</summary>
public class IncidentLab : DomainLab
{
    private EchoServer? _server;

    internal static IPAddress External(bool v6) => Address(1, v6);

    protected override void Prepare(EndToEndNode node)
    {
        base.Prepare(node);
        (node.Options["dns-records"], node.Options["lease-duration"]) = ("on", "30s");
    }

    protected override async Task PrepareAsync()
    {
        await base.PrepareAsync();
        foreach (var v6 in ModelLab.Families)
            Underlay.Namespace.Ip("address", "add", $"{External(v6)}", "dev", "lo");
        _server = new EchoServer(Underlay.Namespace, Scene.TargetPort, ModelLab.Families.Select(External));
        Server.Apply("""
            apiVersion: fabric.cni.dev/v1alpha1
            kind: AddressPool
            metadata: {name: all}
            spec: {addresses: [10.90.0.64/27, 'fd00:90::60/123'], egressSelector: {}, serviceSelector: {} }
            """);
    }

    protected override void Unprepare()
    {
        _server?.Dispose();
        base.Unprepare();
    }
}
