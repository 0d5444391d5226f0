using Fabric.Kubernetes;

namespace Fabric.Cilium;

/// <summary>Names the features of Cilium that the input uses and Fabric lacks.</summary>
internal static class MissingFeatures
{
    private sealed record Feature(string Reason, string? Remedy = null, NoteKind Kind = NoteKind.MissingFeature);

    private static readonly Feature s_dsr = new("Fabric has no direct server return (DSR), so replies go back through the node that got the request. "
        + "Pods still see the client's address, and hostNetwork pods do with externalTrafficPolicy: Local.", Kind: NoteKind.Information);

    private static readonly Feature s_maglev = new("Maglev. Fabric chooses a random endpoint, so a connection breaks if the router moves it to another node.",
        "Use resilient hashing on the router.");

    private static readonly Feature s_gateway = new("Gateway API. Cilium's Gateways stop working.",
        "Before the move, change to another controller, such as Envoy Gateway.");

    private static readonly Feature s_ingress = new("The Ingress controller. Cilium's Ingresses stop working.",
        "Before the move, change to another controller.");

    private static readonly Feature s_mesh = new("ClusterMesh. Pods, Services and policies don't reach across clusters.");

    private static readonly Feature s_envoy = new("Cilium's Envoy, for layer 7 load balancing.", "Use a proxy or a service mesh of its own.");

    private static readonly Feature s_redirect = new("Local redirect policies.", "Use a Service with internalTrafficPolicy: Local, or NodeLocal DNSCache.");

    private static readonly Feature s_nodeIpam = new("Node IPAM, which gives Services the nodes' addresses.",
        "Recreate these Services with an address from a pool.");

    private static readonly Feature s_exposure = new("Fabric serves a Service on all nodes, and at all its addresses and node ports.",
        "Limit it with loadBalancerSourceRanges, allocateLoadBalancerNodePorts: false or a policy.", NoteKind.ChangedMeaning);

    /// <summary>Each setting with the values that switch the feature on.</summary>
    private static readonly (string Key, string[] Values, Feature Feature)[] s_settings =
    [
        ("bpf-lb-mode", ["dsr", "hybrid"], s_dsr),
        ("bpf-lb-algorithm", ["maglev"], s_maglev),
        ("enable-ingress-controller", ["true"], s_ingress),
        (HelmValues.ClusterMesh, ["true"], s_mesh),
        ("loadbalancer-l7", ["envoy"], s_envoy),
        ("enable-node-ipam", ["true"], s_nodeIpam),
        ("enable-host-firewall", ["true"],
            new("The host firewall. Fabric's policies don't protect the nodes.", "Use the firewall of the nodes' operating system.")),
        ("enable-bandwidth-manager", ["true"], new("Pods' bandwidth annotations keep working. Open vSwitch enforces them.", Kind: NoteKind.Information)),
        ("enable-bbr", ["true"], new("BBR for pods. Fabric does not switch it on.", "Set net.ipv4.tcp_congestion_control on the nodes.")),
        ("mesh-auth-mutual-enabled", ["true"], new("Mutual authentication with SPIRE.", "Use a service mesh.")),
        ("enable-ztunnel", ["true"], new("Encryption with ztunnel.", "Set options.encryption to wireguard.")),
        ("enable-l2-pod-announcements", ["true"], new("ARP announcements of pod addresses.", "Advertise the pod CIDRs by BGP.")),
        ("enable-vtep", ["true"], new("Tunnels to external VXLAN endpoints (VTEP).")),
        ("enable-nat46x64-gateway", ["true"], new("The NAT46 and NAT64 gateway.")),
        ("enable-srv6", ["true"], new("SRv6.")),
        ("multicast-enabled", ["true"], new("Multicast between pods.")),
        ("bgp-announce-lb-ip", ["true"], new("Cilium's former BGP, from the ConfigMap bgp-config.", "Write BGPPeers and BGPAdvertisements by hand.")),
        ("enable-source-ip-verification", ["false"], new("Pods that send from other addresses than their own. Fabric drops such packets.")),
        ("cni-chaining-mode", ["aws-cni", "flannel", "generic-veth"], new("Chaining to another network plugin. Fabric replaces that plugin too.")),
        ("bpf-lb-acceleration", ["native", "best-effort"], new("Fabric has no XDP acceleration. That affects only performance.", Kind: NoteKind.Information)),
        ("enable-hubble", ["true"], new("Hubble goes away. Fabric records connections and DNS failures itself, but not HTTP requests.",
            "Use kubectl fabric observe and kubectl fabric ui, and options.flow-export for exports.", NoteKind.Information)),
    ];

    /// <summary>Annotations of Services, with the values that matter; null for any.</summary>
    private static readonly (string Name, string? Value, Feature Feature)[] s_annotations =
    [
        ("service.cilium.io/forwarding-mode", "dsr", s_dsr), ("service.cilium.io/lb-algorithm", "maglev", s_maglev),
        ("service.cilium.io/global", "true", s_mesh), ("io.cilium/global-service", "true", s_mesh),
        ("service.cilium.io/lb-l7", "enabled", s_envoy), ("service.cilium.io/proxy-delegation", "delegate-if-local", s_envoy),
        ("service.cilium.io/node", null, s_exposure), ("service.cilium.io/node-selector", null, s_exposure), ("service.cilium.io/type", null, s_exposure),
        ("service.cilium.io/src-ranges-policy", "deny", new("Fabric allows exactly the loadBalancerSourceRanges that Cilium denies here.",
            "Before the move, list the allowed ranges instead, and remove the annotation.", NoteKind.ChangedMeaning)),
    ];

    private static readonly Dictionary<string, Feature> s_kinds = new()
    {
        ["CiliumEnvoyConfig"] = s_envoy, ["CiliumClusterwideEnvoyConfig"] = s_envoy, ["CiliumLocalRedirectPolicy"] = s_redirect,
        ["CiliumGatewayClassConfig"] = s_gateway,
        ["CiliumNodeConfig"] = new("Settings for single nodes are not converted.", "Check whether these nodes work with the common values.", NoteKind.LeftOut),
        [SourceKinds.BgpNodeConfig] = new("It is not converted. Cilium's operator normally generates it.", "Write a BGPPeer for each of its peers.",
            NoteKind.LeftOut),
    };

    private static readonly Feature s_multus = new("Multus and its networks, such as macvlan and bridge, keep working. Its configuration still calls Cilium.",
        "During the move, point its default network at Fabric, as the guide for moving from Cilium describes.", NoteKind.Action);

    private static readonly Feature s_otherPlugins = s_multus with
    {
        Reason = "Cilium shares the CNI directory with other plugins. If Multus is one, it keeps working, but its configuration still calls Cilium.",
        Kind = NoteKind.Information,
    };

    private static readonly Feature s_unknown = new("Fabric has no counterpart of this kind.", "If the kind is misspelt, correct it.", NoteKind.LeftOut);

    public static void Report(CiliumInput input, ConversionOutput output)
    {
        foreach (var (key, values, feature) in s_settings)
        {
            if (values.Contains(input.Config[key] ?? "", StringComparer.OrdinalIgnoreCase))
                Note(feature, input.Config.Source, key);
        }
        foreach (var service in input[SourceKinds.Service])
        {
            foreach (var (name, value, feature) in s_annotations)
            {
                if (service.Annotations.TryGetValue(name, out var actual) && actual.Equals(value ?? actual, StringComparison.OrdinalIgnoreCase))
                    Note(feature, service, name);
            }
            if (service.Spec.TextAt("loadBalancerClass") == "io.cilium/node")
                Note(s_nodeIpam, service, "spec.loadBalancerClass");
        }
        // Cilium generates Envoy configurations for its Gateways and Ingresses, which are named themselves.
        foreach (var source in input.All.Where(o => SourceKinds.IsCiliums(o.Kind) && !SourceKinds.Converted.Contains(o.Kind)))
        {
            if (source.Json.ItemsAt("metadata", "ownerReferences").Count == 0)
                Note(s_kinds.GetValueOrDefault(source.Kind, s_unknown), source, null);
        }
        foreach (var ingress in input[SourceKinds.Ingress].Where(ingress => ingress.Spec.TextAt("ingressClassName") == "cilium"))
            Note(s_ingress, ingress, null);
        foreach (var attachment in input[SourceKinds.NetworkAttachment])
            Note(s_multus, attachment, null);
        if (input[SourceKinds.NetworkAttachment].Count == 0 && !input.IsCluster && input.Config["cni-exclusive"] == "false")
            Note(s_otherPlugins, input.Config.Source, "cni-exclusive");
        var gateways = GatewaysOfCilium(input);
        gateways.ForEach(gateway => Note(s_gateway, gateway, null));
        // A cluster shows whether the feature is used, but a chart may create Gateways that the files don't have.
        if (gateways.Count == 0 && !input.IsCluster && input.Config.IsOn("enable-gateway-api"))
            Note(s_gateway, input.Config.Source, "enable-gateway-api");

        void Note(Feature feature, SourceObject? source, string? field) => output.Note(feature.Kind, source, field, feature.Reason, feature.Remedy);
    }

    private static List<SourceObject> GatewaysOfCilium(CiliumInput input)
    {
        var classes = input[SourceKinds.GatewayClass].Where(c => c.Spec.TextAt("controllerName") == "io.cilium/gateway-controller").Select(c => c.Name)
            .Append("cilium").ToHashSet();
        return [.. input[SourceKinds.Gateway].Where(gateway => classes.Contains(gateway.Spec.TextAt("gatewayClassName") ?? ""))];
    }
}
