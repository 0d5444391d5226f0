namespace Fabric.Agent.CniSpec;

/// <summary>A pod's annotations about further interfaces, as text that is not validated yet.</summary>
/// <param name="Key">The annotation that counts: the newest generation's of those that the pod has.</param>
/// <param name="Text">Null if the pod has only routes.</param>
/// <param name="Routes"><see cref="RoutesKey"/></param>
public sealed record InterfaceAnnotations(string Key, string? Text, string? Routes)
{
    /// <summary>Of OPNFV's plugin and of Nodus.</summary>
    public const string NfnKey = "k8s.plugin.opnfv.org/nfn-network";

    /// <summary>Of ONAP's plugin.</summary>
    public const string OnapKey = "ovnNetwork";

    /// <summary>ONAP's older name for <see cref="OnapKey"/>.</summary>
    public const string LegacyKey = "ovn";

    public const string RoutesKey = "ovnNetworkRoutes";

    /// <summary>Where Multus says what a pod has got, and Fabric where there is no Multus.</summary>
    public const string StatusKey = "k8s.v1.cni.cncf.io/network-status";

    /// <summary>The annotation in which the tools of that generation expect what the pod has got.</summary>
    public string NoteKey => NoteKeyOf(Key);

    /// <summary>What stands there now; null if nothing.</summary>
    public string? Note { get; init; }

    /// <summary>What stands in <see cref="StatusKey"/> now; null if nothing.</summary>
    public string? Status { get; init; }

    /// <summary>Null if the pod has none. An empty annotation counts as missing.</summary>
    public static InterfaceAnnotations? Of(IReadOnlyDictionary<string, string> annotations)
    {
        var key = Array.Find([NfnKey, OnapKey, LegacyKey], k => Text(k) is { } text && !IsOvnKubernetes(k, text));
        var routes = Text(RoutesKey);
        return key is null && routes is null ? null : new InterfaceAnnotations(key ?? RoutesKey, key is null ? null : Text(key), routes)
        {
            Note = Text(NoteKeyOf(key ?? RoutesKey)),
            Status = Text(StatusKey),
        };

        string? Text(string name) => annotations.TryGetValue(name, out var text) && text.AsSpan().Trim().Length > 0 ? text.Trim() : null;
    }

    private static string NoteKeyOf(string key) => key == NfnKey ? "k8s.plugin.opnfv.org/ovnInterfaces" : "ovnIfaceList";

    /// <summary>ovn-kubernetes wrote an object under the same name, to say which address a pod had got. That asks for nothing.</summary>
    private static bool IsOvnKubernetes(string key, string text) => key == LegacyKey && text[0] == '{';
}
