using System.Diagnostics;

namespace Fabric.Lab;

public sealed partial class LabKubernetes
{
    /// <summary>That of the Service <c>kubernetes</c>, at which pods ask for the API.</summary>
    public const string ServiceAddress = "10.96.0.1";

    public const string DualStackPodCidrs = "10.244.0.0/16,fd00:244::/56", DualStackServiceCidrs = "10.96.0.0/16,fd00:96::/112";

    private readonly bool _hasControllers;
    private Process? _controllers;
    private Process? _scheduler;

    /// <summary>The reason to skip a test that needs kubelets too, or null.</summary>
    public static string? MissingForNodes => MissingWith("kubelet", "kube-controller-manager", "kube-scheduler");

    /// <summary>The reason to skip a test that needs these programs too, or null.</summary>
    public static string? MissingWith(params string[] programs) => Missing
        ?? (programs.FirstOrDefault(p => !File.Exists(Path.Combine(Assets, p))) is { } absent ? $"KUBEBUILDER_ASSETS={Assets} lacks {absent}" : null);

    /// <summary>A whole control plane, for nodes with kubelets (<see cref="LabKubelet"/>): it gives them pod CIDRs, and them pods.</summary>
    /// <param name="at">An address at which a <see cref="LabRelay"/> leads to the API server.</param>
    /// <param name="arguments">Further ones of the API server.</param>
    public static LabKubernetes StartForNodes(string at, string clusterCidr, string? serviceCidrs = null, params string[] arguments)
    {
        if (StartOutsideOfGuest(at, serviceCidrs, clusterCidr, arguments) is { } outside)
            return outside;
        var made = Start(at, serviceCidrs, hasControllers: true, arguments);
        made._controllers = made.Launch("kube-controller-manager",
        [
            Path.Combine(Assets, "kube-controller-manager"), $"--kubeconfig={made.KubeconfigFor("system:kube-controller-manager", isLocal: true)}",
            "--use-service-account-credentials=true", $"--service-account-private-key-file={made.ServiceAccountKey}",
            $"--root-ca-file={made.CaFile}", "--allocate-node-cidrs=true", $"--cluster-cidr={clusterCidr}", "--leader-elect=false", "--secure-port=0",
        ]);
        made._scheduler = made.Launch("kube-scheduler",
        [
            Path.Combine(Assets, "kube-scheduler"), $"--kubeconfig={made.KubeconfigFor("system:kube-scheduler", isLocal: true)}",
            "--leader-elect=false", "--secure-port=0",
        ]);
        made.PublishEndpoint(at);
        return made;
    }

    // For kubectl exec and logs, which the API server passes on to the node's kubelet.
    private string[] ForKubelets()
    {
        var (certificate, key) = _authority.Issue("kube-apiserver-kubelet-client", "system:masters");
        return [$"--kubelet-client-certificate={certificate}", $"--kubelet-client-key={key}", "--kubelet-preferred-address-types=InternalIP"];
    }

    /// <summary>The API server does not publish its own endpoint, because nodes reach it through a relay.</summary>
    private void PublishEndpoint(string at) => Apply($$$"""
        apiVersion: discovery.k8s.io/v1
        kind: EndpointSlice
        metadata: {name: kubernetes, namespace: default, labels: {kubernetes.io/service-name: kubernetes}}
        addressType: IPv4
        endpoints: [{addresses: [{{{at}}}], conditions: {ready: true}}]
        ports: [{name: https, port: {{{Port}}}}]
        """);

    private void EndControllers()
    {
        End(ref _scheduler);
        End(ref _controllers);
    }
}
