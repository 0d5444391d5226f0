using System.Globalization;
using Fabric.Kubernetes;

namespace Fabric.Cilium;

/// <summary>Converts Cilium's configuration to values for Fabric's chart. A value that equals the chart's default is not written.</summary>
internal sealed class ValuesConverter(CiliumInput input, ConversionOutput output, SourceObject source)
{
    private static readonly (string Key, string[] Values)[] s_choices = [("routing-mode", ["tunnel", "native"]), ("tunnel-protocol", ["vxlan", "geneve"])];

    private const int DefaultApiPort = 6443;

    private readonly CiliumConfig _config = input.Config;

    /// <summary>Cilium 1.13 and earlier have one setting, tunnel, for the mode and the protocol.</summary>
    private bool IsNative => _config["routing-mode"] == "native" || _config["tunnel"] == "disabled";

    public static void Convert(CiliumInput input, ConversionOutput output)
    {
        if (input.Config.Source is not { } source)
        {
            output.Note(NoteKind.Information, null, null, "Cilium's configuration is not in the input, so the values lack the pod CIDR, routing and Services.",
                "Add Cilium's Helm values or the ConfigMap cilium-config with -f.");
            return;
        }
        var converter = new ValuesConverter(input, output, source);
        output.Attempt(source, converter.ConvertPodCidrs, "setting");
        converter.ConvertRouting();
        converter.ConvertMasquerading();
        converter.ConvertEncryption();
        converter.ConvertServices();
        converter.NoteVariables();
    }

    private void ConvertPodCidrs()
    {
        switch (_config["ipam"] ?? "cluster-pool")
        {
            case "kubernetes":
                output.SetValue("options.pod-cidr-source", "kubernetes");
                break;
            case "cluster-pool" or "cluster-pool-v2beta":
                var ipv4 = _config.IsOn("enable-ipv4", byDefault: true) ? ClusterPool(isV6: false, "10.0.0.0/8", 24) : null;
                var ipv6 = _config.IsOn("enable-ipv6") ? ClusterPool(isV6: true, "fd00::/104", 120) : null;
                PodCidrValues.Set([.. new[] { ipv4, ipv6 }.OfType<PodRange>()], source, input, output);
                break;
            case not "multi-pool" and var mode:
                Note(NoteKind.MissingFeature, "ipam", $"Fabric does not take pod addresses from {mode}.", "Set options.cluster-cidr to an unused range.");
                break;
        }
    }

    private PodRange ClusterPool(bool isV6, string defaultCidr, int defaultMaskSize)
    {
        var prefix = isV6 ? "cluster-pool-ipv6" : "cluster-pool-ipv4";
        var cidrs = _config.List($"{prefix}-cidr").DefaultIfEmpty(defaultCidr).Select(text => FluxVariables.AreIn(text) ? text
            : SourceField.ParseCidr(text)?.ToString() ?? throw new UnconvertibleException($"{prefix}-cidr", "It must be a list of CIDRs.", "Correct it."));
        var maskSize = _config[$"{prefix}-mask-size"] is { } size ? Number(size) : defaultMaskSize;
        return new PodRange(isV6, [.. cidrs], maskSize ?? throw new UnconvertibleException($"{prefix}-mask-size", "It must be a number.", "Correct it."));
    }

    private void ConvertRouting()
    {
        // Cilium's direct routes need a common subnet. Fabric's hybrid mode does the same there, and tunnels elsewhere.
        var isDirect = _config.IsOn("auto-direct-node-routes") && !_config.IsOn("direct-routing-skip-unreachable");
        var isGeneve = !IsNative && (_config["tunnel-protocol"] ?? _config["tunnel"]) == "geneve";
        if (IsNative)
            output.SetValue("options.routing-mode", isDirect ? "hybrid" : "native");
        if (isGeneve)
            output.SetValue("options.overlay", "geneve");
        var port = isGeneve ? 6081 : 4789;
        if (!isGeneve || _config["tunnel-port"] is not (null or "0" or "6081"))
            Note(NoteKind.Information, null, $"Fabric's tunnels use UDP port {port} in every routing mode.", "Allow it in firewalls between the nodes.");
        if (_config["mtu"] is not (null or "0"))
        {
            Note(NoteKind.ChangedMeaning, "mtu", "Fabric derives the pods' MTU from the node's interface.",
                "If the network between the nodes carries less, set options.mtu to the pods' MTU.");
        }
    }

    private void ConvertMasquerading()
    {
        var exempt = new List<string>();
        foreach (var (family, isEnabled, everything) in new[]
            { ("ipv4", _config.IsOn("enable-ipv4", byDefault: true), "0.0.0.0/0"), ("ipv6", _config.IsOn("enable-ipv6"), "::/0") })
        {
            var native = _config[$"{family}-native-routing-cidr"];
            if (isEnabled && !_config.IsOn($"enable-{family}-masquerade", byDefault: true))
                exempt.Add(everything);
            else if (isEnabled && (FluxVariables.AreIn(native) ? native : SourceField.ParseCidr(native)?.ToString()) is { } cidr && !IsPodCidr(cidr))
                exempt.Add(cidr);
        }
        if (exempt.Count > 0)
            output.SetValue("options.no-masquerade-cidr", string.Join(',', exempt));
        if (exempt.Count > 0 && input[SourceKinds.EgressPolicy].Count > 0)
            Note(NoteKind.Narrowed, null, "Egress IPs don't apply to the destinations in options.no-masquerade-cidr.");
        if (_config.IsOn("enable-ip-masq-agent"))
        {
            Note(NoteKind.LeftOut, "enable-ip-masq-agent", "Fabric does not read the ConfigMap ip-masq-agent.",
                "Add its nonMasqueradeCIDRs, by default the private ranges, to options.no-masquerade-cidr.");
        }

        bool IsPodCidr(string cidr) => $"{output.Values["options"]?["cluster-cidr"]}".Split(',').Contains(cidr);
    }

    private void ConvertEncryption()
    {
        if (_config.IsOn("enable-ipsec"))
            Note(NoteKind.ChangedMeaning, "enable-ipsec", "Fabric encrypts with WireGuard instead of IPsec.",
                "Check that the nodes have the module wireguard.");
        else if (!_config.IsOn("enable-wireguard"))
            return;
        output.SetValue("options.encryption", "wireguard");
        if (_config.IsOn("enable-encryption-strict-mode") || _config.IsOn("enable-encryption-strict-mode-egress")
            || _config.IsOn("enable-encryption-strict-mode-ingress"))
            output.SetValue("options.encryption-strict", "on");
        Note(NoteKind.Information, null, "Fabric's WireGuard uses the UDP ports 61820 to 61823.", "Allow them in firewalls between the nodes.");
        if (_config.IsOn("encrypt-node"))
            Note(NoteKind.MissingFeature, "encrypt-node", "Fabric encrypts pod traffic, but not the traffic between the nodes themselves.");
    }

    private void ConvertServices()
    {
        if (_config["kube-proxy-replacement"] is "partial" or "probe")
            Note(NoteKind.Action, "kube-proxy-replacement", "With these values, nodes and external clients need kube-proxy.",
                "If the cluster has none, set options.services to all.");
        if (_config["kube-proxy-replacement"] != "strict" && !_config.IsOn("kube-proxy-replacement"))
            return;
        output.SetValue("options.services", "all");
        if (_config.List("nodeport-addresses") is [_, ..] addresses)
            output.SetValue("options.nodeport-addresses", string.Join(',', addresses));
        if (FindApiServer() is not var (host, port))
        {
            Note(NoteKind.Action, "kube-proxy-replacement", "Without kube-proxy, the agents need the API server's own address.",
                "Set apiServer.host and apiServer.port as kubectl cluster-info shows them.");
            return;
        }
        output.SetValue("apiServer.host", host);
        output.SetValue("apiServer.port", FluxVariables.AreIn(port) ? port! : Number(port) ?? DefaultApiPort);
    }

    private (string Host, string? Port)? FindApiServer()
    {
        if (_config[HelmValues.ApiHost] is { } host and not "auto")
            return (host, _config[HelmValues.ApiPort]);
        if (_config.List("k8s-api-server-urls") is [var first, ..] && Uri.TryCreate(first, UriKind.Absolute, out var url))
            return (url.IdnHost, $"{url.Port}");
        var slice = input.Find(SourceKinds.EndpointSlice, "default", "kubernetes")?.Json;
        var endpoints = slice?.ItemsAt("endpoints").SelectMany(endpoint => endpoint.ItemsAt("addresses")).Select(address => $"{address}") ?? [];
        if (endpoints.Order(StringComparer.Ordinal).FirstOrDefault() is not { } endpoint)
            return null;
        Note(NoteKind.Information, null, "apiServer.host is one of the API servers' own addresses.", "If they have a common address or name, use that.");
        return (endpoint, slice?.ItemsAt("ports") is [var port, ..] ? port.At("port")?.ToString() : null);
    }

    /// <summary>A switch that is a variable has been read as its default.</summary>
    private void NoteVariables()
    {
        string[] switches = ["ipam", "routing-mode", "tunnel-protocol", "auto-direct-node-routes", "kube-proxy-replacement"];
        foreach (var key in _config.Settings.Keys.Where(key => switches.Contains(key) || key.StartsWith("enable-", StringComparison.Ordinal)))
        {
            if (FluxVariables.AreIn(_config[key]))
                Note(NoteKind.LeftOut, key, $"Its value is needed, but {_config[key]} is not known.", FluxVariables.Remedy);
        }
        foreach (var (key, values) in s_choices.Where(choice => _config[choice.Key] is { } value && !choice.Values.Contains(value)))
        {
            if (!FluxVariables.AreIn(_config[key]))
                Note(NoteKind.LeftOut, key, $"Its value must be {string.Join(" or ", values)}.", "Correct it.");
        }
    }

    private static long? Number(string? text) => long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;

    private void Note(NoteKind kind, string? setting, string reason, string? remedy = null) =>
        output.Note(kind, setting is null ? null : source, setting, reason, remedy);
}
