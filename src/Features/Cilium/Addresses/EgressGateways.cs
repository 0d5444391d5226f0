using System.Text.Json.Nodes;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.VirtualIps;

namespace Fabric.Cilium;

/// <summary>Converts CiliumEgressGatewayPolicies. Each egress IP becomes one EgressAddress, with an AddressPool that selects the gateway nodes.</summary>
internal sealed class EgressGateways(CiliumInput input, ConversionOutput output, IReadOnlyList<ConvertedPool> loadBalancerPools)
{
    private readonly OrderedDictionary<IpAddress, Gateway> _gateways = [];

    private sealed record Gateway(SourceObject Source, ObjectSelector Nodes, PodScope Scope);

    public void Convert()
    {
        // Cilium 1.17 and earlier have the setting only for IPv4.
        var setting = input.Config["enable-ipv4-egress-gateway"] is null ? "enable-egress-gateway" : "enable-ipv4-egress-gateway";
        foreach (var source in output.InEffect(input, SourceKinds.EgressPolicy, setting))
            output.Attempt(source, () => Read(source));
        foreach (var (address, gateway) in _gateways)
            Write(address, gateway);
    }

    private void Read(SourceObject source)
    {
        var spec = SourceField.SpecOf(source);
        var gateways = spec["egressGateways"].Items();
        var gateway = (gateways.Count > 0 ? gateways[0] : spec["egressGateway"]);
        var address = ReadAddress(gateway["egressIP"]);
        CheckDestinations(spec, address);
        var nodes = gateway["nodeSelector"].Selector() ?? Selectors.All;
        foreach (var rule in spec["selectors"].Items())
            output.Attempt(source, () => AddRule(address, new Gateway(source, nodes, ReadScope(rule)), rule), "selector");
        if (gateways.Count > 1)
            output.Note(NoteKind.ChangedMeaning, source, "spec.egressGateways", "All selected pods get the first gateway's address.");
    }

    private IpAddress ReadAddress(SourceField field)
    {
        const string Remedy = "Choose an unused address in the nodes' subnet, set it as egressIP, and convert again.";
        if (field.Text() is null || UsedAddresses.OfNodes(input).Contains(field.Address()))
            throw field.Refuse("It uses a node's own address, and Fabric's egress IPs are virtual.", Remedy);
        var address = field.Address();
        return loadBalancerPools.FirstOrDefault(pool => pool.Ranges.Any(range => range.Contains(address))) is { } overlapping
            ? throw field.Refuse($"The address is in the LoadBalancer pool {overlapping.Source.Name}.", "Remove it from that pool, and convert again.")
            : address;
    }

    private static void CheckDestinations(SourceField spec, IpAddress address)
    {
        const string Reason =
            "An EgressAddress applies to all destinations outside the cluster, so it would translate more. The pods use their node's address.";
        if (!spec["destinationCIDRs"].Items().Select(item => item.Cidr()).Any(cidr => cidr.PrefixLength == 0 && cidr.IsV6 == address.IsV6))
            throw spec["destinationCIDRs"].Refuse(Reason, "If that is acceptable, set it to 0.0.0.0/0 or ::/0, and convert again.");
        if (spec["excludedCIDRs"].Items().Count > 0)
            throw spec["excludedCIDRs"].Refuse(Reason,
                "If that is acceptable, remove the field, and convert again. Pods, Services and nodes are always excluded.");
    }

    private static PodScope ReadScope(SourceField rule)
    {
        if (rule["nodeSelector"].Selector() is { IsEmpty: false })
            throw rule["nodeSelector"].Refuse("An EgressAddress can't select pods by their node.", "Select them by their labels.");
        return rule["podSelector"].IsSet || rule["namespaceSelector"].IsSet ? PodScope.Read(rule) : throw rule.Invalid("a podSelector or a namespaceSelector");
    }

    private void AddRule(IpAddress address, Gateway gateway, SourceField rule)
    {
        if (_gateways.TryAdd(address, gateway))
            return;
        var earlier = _gateways[address];
        var scope = earlier.Scope.Union(gateway.Scope) ?? throw rule.Refuse(
            $"An egress IP has one EgressAddress, whose one selector can't combine this with those before it for {address}.",
            "Give the pods a common label, and select that.");
        _gateways[address] = earlier with { Scope = scope };
    }

    private void Write(IpAddress address, Gateway gateway)
    {
        var source = gateway.Source;
        output.Add(source, AddressPoolObject.Resource.Kind, new JsonObject
        {
            ["addresses"] = new JsonArray($"{address}"), ["egressSelector"] = new JsonObject(), ["nodeSelector"] = gateway.Nodes.ToJson(),
            ["autoAssign"] = false,
        });
        output.Add(source, "EgressAddress", new JsonObject
        {
            ["namespaceSelector"] = gateway.Scope.Namespaces.ToJson() ?? [], ["podSelector"] = gateway.Scope.Pods.ToJson(),
            ["addresses"] = new JsonArray($"{address}"),
        });
        output.Note(NoteKind.Action, source, null,
            "Cilium needs the egress IP configured on the gateway node. Fabric configures it itself, and refuses it otherwise.",
            "Remove the address from the node's network configuration during the move.");
        if (input.Config.IsOn("enable-ipv6") && input.Config.IsOn("enable-ipv4", byDefault: true))
        {
            output.Note(NoteKind.Narrowed, source, null, "The pods' traffic to the outside is dropped in the IP family for which they have no egress IP.",
                "Add an address of the other family to the AddressPool and the EgressAddress.");
        }
    }
}
