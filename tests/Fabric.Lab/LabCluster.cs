using System.Net;

namespace Fabric.Lab;

/// <summary>A control plane and an underlay that reach each other, for nodes with kubelets.</summary>
/// <remarks>A network namespace has room for one at a time, because it gets an interface and a route to the underlay.</remarks>
public sealed class LabCluster : IAsyncDisposable
{
    /// <summary>Where the nodes reach the API server.</summary>
    public const string ServerAddress = "10.90.0.210";

    // From there the API server asks the kubelets.
    private const string OutsideAddress = "10.90.0.211";

    private readonly LabRelay? _relay;

    private LabCluster(LabUnderlay underlay, LabKubernetes controlPlane, LabRelay? relay) => (Underlay, ControlPlane, _relay) = (underlay, controlPlane, relay);

    public LabUnderlay Underlay { get; }

    public LabKubernetes ControlPlane { get; }

    /// <param name="serverArguments">Further ones of the API server.</param>
    public static LabCluster Start(string podCidrs, string? serviceCidrs, bool hasIpv6Underlay, params IReadOnlyList<string> serverArguments)
    {
        var underlay = LabUnderlay.Create(ipv6: hasIpv6Underlay);
        LabKubernetes? controlPlane = null;
        try
        {
            underlay.ConnectOutside(OutsideAddress);
            // The API server also connects to the kubelets, so one outside the guest joins their link.
            var isOutsideOfGuest = LabRemoteControl.Server is not null;
            if (isOutsideOfGuest)
                underlay.TakeNic("eth0");
            controlPlane = LabKubernetes.StartForNodes(ServerAddress, podCidrs, serviceCidrs, [.. serverArguments]);
            if (isOutsideOfGuest)
                return new LabCluster(underlay, controlPlane, null);
            underlay.Namespace.Ip("address", "add", $"{ServerAddress}/24", "dev", LabUnderlay.Device);
            var relay = new LabRelay(underlay.Namespace, IPAddress.Parse(ServerAddress), controlPlane.Port, controlPlane.Port);
            return new LabCluster(underlay, controlPlane, relay);
        }
        catch (LabException)
        {
            controlPlane?.Dispose();
            underlay.Dispose();
            throw;
        }
    }

    /// <summary>Starts a kubelet on a node of the underlay. The caller disposes both before the cluster.</summary>
    public LabKubelet Join(ILabNode node, bool isImmutable = false)
    {
        // The route for service addresses, until a Service proxy gives them a destination.
        node.Namespace.Ip("route", "replace", "default", "via", ServerAddress);
        return LabKubelet.Start(node, ControlPlane, isImmutable);
    }

    /// <summary>Gives the chart's history server a volume on this node, and the API server a route to its Service.</summary>
    public void PrepareHistoryServer(ILabNode node, LabKubelet kubelet)
    {
        kubelet.Shell("mkdir -p /var/lib/fabric/volume");
        ControlPlane.Apply($$"""
            apiVersion: v1
            kind: PersistentVolume
            metadata: {name: history}
            spec:
              capacity: {storage: 20Gi}
              accessModes: [ReadWriteOnce]
              local: {path: /var/lib/fabric/volume}
              nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: In, values: [{{node.Name}}]}]}]} }
            """);
        // The lab's API server runs on no node.
        LabCommand.Run("ip", "route", "replace", "10.96.0.0/16", "via", $"{node.Address}");
    }

    public async ValueTask DisposeAsync()
    {
        ControlPlane.Dispose();
        Underlay.Dispose();
        if (_relay is not null)
            await _relay.DisposeAsync();
    }
}
