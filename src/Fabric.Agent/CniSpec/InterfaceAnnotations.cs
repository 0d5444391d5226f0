namespace Fabric.Agent.CniSpec;

/// <summary>A pod's annotations about secondary interfaces, as text that is not validated yet.</summary>
/// <remarks>They are those of the CNI plugin ovn4nfv, whose format changed as it moved from the project ONAP to OPNFV and then to Nodus.</remarks>
/// <param name="Key">The annotation that applies: of those on the pod, the one in the newest ovn4nfv format.</param>
/// <param name="Text">Null if the pod has only routes.</param>
/// <param name="Routes">The value of the annotation <see cref="RoutesKey"/>; null if it is missing.</param>
public sealed record InterfaceAnnotations(string Key, string? Text, string? Routes)
{
    /// <summary>The key of OPNFV's plugin and of Nodus.</summary>
    public const string NfnKey = "k8s.plugin.opnfv.org/nfn-network";

    /// <summary>The key of ONAP's plugin.</summary>
    public const string OnapKey = "ovnNetwork";

    /// <summary>ONAP's older name for <see cref="OnapKey"/>.</summary>
    public const string LegacyKey = "ovn";

    public const string RoutesKey = "ovnNetworkRoutes";

    /// <summary>The annotation in which Multus reports a pod's interfaces. Fabric writes it if there is no Multus.</summary>
    public const string StatusKey = "k8s.v1.cni.cncf.io/network-status";

    /// <summary>The annotation in which the tools of that ovn4nfv version expect the pod's assigned addresses.</summary>
    public string ResultKey => ResultKeyOf(Key);

    /// <summary>The current value of that annotation; null if it is missing.</summary>
    public string? Result { get; init; }

    /// <summary>The current value of <see cref="StatusKey"/>; null if it is missing.</summary>
    public string? Status { get; init; }

    /// <summary>Null if the pod has none. An empty annotation counts as missing.</summary>
    public static InterfaceAnnotations? Of(IReadOnlyDictionary<string, string> annotations)
    {
        var key = Array.Find([NfnKey, OnapKey, LegacyKey], k => Text(k) is { } text && !IsOvnKubernetes(k, text));
        var routes = Text(RoutesKey);
        return key is null && routes is null ? null : new InterfaceAnnotations(key ?? RoutesKey, key is null ? null : Text(key), routes)
        {
            Result = Text(ResultKeyOf(key ?? RoutesKey)),
            Status = Text(StatusKey),
        };

        string? Text(string name) => annotations.TryGetValue(name, out var text) && text.AsSpan().Trim().Length > 0 ? text.Trim() : null;
    }

    private static string ResultKeyOf(string key) => key == NfnKey ? "k8s.plugin.opnfv.org/ovnInterfaces" : "ovnIfaceList";

    /// <summary>ovn-kubernetes wrote an object under the same key to report a pod's address. That is not a request.</summary>
    private static bool IsOvnKubernetes(string key, string text) => key == LegacyKey && text[0] == '{';
}
