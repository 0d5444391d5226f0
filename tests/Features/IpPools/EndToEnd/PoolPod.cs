using System.Net;
using System.Net.Sockets;
using System.Text;
using Fabric.Kubernetes;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>A dual-stack pod of a StatefulSet, which answers TCP and UDP with its name and its client's address.</summary>
internal sealed class PoolPod(KubernetesLab lab, string name, Pod sandbox) : IAsyncDisposable
{
    /// <summary>The pool <c>db</c> has fixed addresses that are not masqueraded, and <c>web</c> has blocks. Each selects the app of its name.</summary>
    public const string Pools = """
        apiVersion: fabric.cni.dev/v1alpha1
        kind: PodIPPool
        metadata: {name: db}
        spec: {subnets: [{cidr: 10.60.0.0/24}, {cidr: 'fd00:60::/64'}], allocation: Persistent, masquerade: false, podSelector: {matchLabels: {app: db}}}
        ---
        apiVersion: fabric.cni.dev/v1alpha1
        kind: PodIPPool
        metadata: {name: web}
        spec: {subnets: [{cidr: 10.61.0.0/24}, {cidr: 'fd00:61::/64'}], podSelector: {matchLabels: {app: web}}}
        """;

    private readonly IDisposable[] _servers =
    [
        LabTraffic.Serve(sandbox.Namespace, RackLab.ServerPort, name),
        LabTraffic.ServeDatagrams(sandbox.Namespace, IPAddress.IPv6Any, RackLab.ServerPort, name),
    ];

    public Pod Sandbox => sandbox;

    /// <param name="name">APP-ORDINAL.</param>
    public static async Task<PoolPod> StartAsync(KubernetesLab lab, EndToEndNode node, string name)
    {
        var app = name.Split('-')[0];
        lab.Server.Apply($$"""
            apiVersion: v1
            kind: Pod
            metadata:
              name: {{name}}
              namespace: default
              labels: {app: {{app}} }
              ownerReferences: [{apiVersion: apps/v1, kind: StatefulSet, name: {{app}}, uid: {{app}}-uid, controller: true}]
            spec: {nodeName: {{node.Lab.Name}}, terminationGracePeriodSeconds: 0, containers: [{name: main, image: none}]}
            """);
        var pod = node.NewPod(ipv6: true);
        pod.CniArgs = $"K8S_POD_NAMESPACE=default;K8S_POD_NAME={name};K8S_POD_UID={(await lab.Api.GetAsync(PodObject.Resource, "default", name, default)).Metadata.Uid}";
        await pod.AddWhenReadyAsync();
        var status = $$$"""{"status": {"phase": "Running", "podIP": "{{{pod.Address}}}", "podIPs": [{"ip": "{{{pod.Address}}}"}, {"ip": "{{{pod.AddressV6}}}"}]}}""";
        await lab.Api.PatchAsync(PodObject.Resource, "default", name, new ApiPatch.Merge(Encoding.UTF8.GetBytes(status)), "status", default);
        return new PoolPod(lab, name, pod);
    }

    public string AddressOf(bool isV6) => RackLab.AddressOf(sandbox, isV6);

    /// <summary>TCP, fragmented UDP and ICMP errors work in both families, and this pod sees the client's own address.</summary>
    public async Task MustServeAsync(LabNamespace client, Func<bool, string> sourceOf)
    {
        foreach (var isV6 in (bool[])[false, true])
        {
            var (address, answer) = (AddressOf(isV6), $"{name} {sourceOf(isV6)}");
            await RackLab.AwaitAnswerAsync(client, address, RackLab.ServerPort, answer);
            // The first datagram may only discover the path's MTU.
            await LabWait.UntilAsync(async () => await LabTraffic.AskDatagramAsync(client, address, RackLab.ServerPort, bytes: 4_300) == answer,
                $"{address} answers a large datagram of {sourceOf(isV6)}", RackLab.Long);
            await LabWait.UntilAsync(async () => await LabTraffic.ProvokeAsync(client, address, 9) == SocketError.ConnectionRefused,
                $"{sourceOf(isV6)} gets the ICMP error of {address}", RackLab.Long);
        }
    }

    public Task MustServeAsync(Pod client) => MustServeAsync(client.Namespace, isV6 => RackLab.AddressOf(client, isV6));

    public async ValueTask DisposeAsync()
    {
        Array.ForEach(_servers, server => server.Dispose());
        await lab.Api.DeleteAsync(PodObject.Resource, "default", name, null, default);
        sandbox.Dispose();
    }
}
