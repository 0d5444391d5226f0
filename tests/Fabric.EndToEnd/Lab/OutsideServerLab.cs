using Fabric.Kubernetes;

namespace Fabric.EndToEnd;

/// <summary>Two nodes, and a server outside the cluster that answers with its client's address.</summary>
public abstract class OutsideServerLab : KubernetesLab
{
    internal const string Server4 = ServiceLab.Outside, Server6 = ServiceLab.OutsideV6;

    internal const int Port = 8080;

    private IDisposable? _outside;

    protected OutsideServerLab(string overlay, string serviceCidrs = "10.96.0.0/12")
        : base(2, isStore: false, ("cluster-cidr", "10.244.0.0/16,fd00:10:244::/48"), ("service-cidr", serviceCidrs), ("overlay", overlay)) =>
        HasIpv6Underlay = true;

    /// <summary>A pod as scheduler, kubelet and runtime make it together.</summary>
    internal async Task<Pod> AttachAsync(EndToEndNode node, string name, string app)
    {
        Server.Apply($$$"""
            apiVersion: v1
            kind: Pod
            metadata: {name: {{{name}}}, namespace: default, labels: {app: {{{app}}}}}
            spec: {nodeName: {{{node.Lab.Name}}}, containers: [{name: main, image: none}]}
            """);
        var pod = node.NewPod(ipv6: true);
        var uid = (await Api.GetAsync(PodObject.Resource, "default", name, default)).Metadata.Uid;
        pod.CniArgs = $"K8S_POD_NAMESPACE=default;K8S_POD_NAME={name};K8S_POD_UID={uid}";
        return await pod.AddAsync();
    }

    protected override async Task PrepareAsync()
    {
        await base.PrepareAsync();
        ServiceLab.MakeOutside(Underlay, ipv6: true);
        _outside = LabTraffic.Serve(Underlay.Namespace, Port, "outside");
    }

    protected override void Unprepare() => _outside?.Dispose();
}
