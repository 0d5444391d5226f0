using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using Fabric.Cluster;
using Fabric.Messages;

namespace Fabric.Agent.CniSpec;

/// <summary>Reads the interfaces that a pod's annotations ask for, in the formats of all three generations of ovn4nfv.</summary>
/// <remarks>
/// As in ovn4nfv, member names are case-insensitive and unknown members are ignored. Input that ovn4nfv rejected silently, such as a missing interface name, is
/// completed here if its meaning is clear.
/// </remarks>
internal sealed class FurtherInterfaceReader(InterfaceAnnotations annotations, PodRef pod, InterfaceName own)
{
    /// <summary>The names of ovn4nfv's default network. They map to Fabric's default network.</summary>
    private static readonly string[] s_defaultNetworks = ["ovn4nfvk8s-default-nw", "ovn4nfv-default-nw", VtepMesh.DefaultNetwork];

    private const string Type = "ovn4nfv";

    /// <param name="own">The interface that the runtime attaches. No other interface may have its name.</param>
    /// <returns>The interfaces, or the error (7) that names annotation, element and field.</returns>
    public static (FurtherInterfaces? Wanted, CniError? Error) Read(
        InterfaceAnnotations annotations, PodRef pod, InterfaceName own, CorrelationId correlation)
    {
        try
        {
            return (new FurtherInterfaceReader(annotations, pod, own).Read(), null);
        }
        catch (CniJsonException e)
        {
            return (null, CniErrors.InvalidConfiguration(e.Key, e.Value, e.Rule, correlation));
        }
    }

    private FurtherInterfaces Read()
    {
        var elements = annotations.Text is { } text ? Elements(Parse(annotations.Key, text)) : [];
        var names = elements.Select(e => InterfaceOf(e.Json, e.Place)).ToArray();
        FurtherInterface? mine = null;
        var others = ImmutableArray.CreateBuilder<FurtherInterface>();
        var taken = names.OfType<InterfaceName>().ToHashSet();
        var hasDefaultGateway = false;
        foreach (var ((json, place), given) in elements.Zip(names))
        {
            var network = NetworkOf(json, place);
            // ovn4nfv applies these settings to the pod's primary interface, which it can't name.
            if (network is null && (given is null || given == own))
            {
                mine = mine is null ? Interface(json, place, own, null, false) : throw Wrong(place, json, "the only one for the pod's own interface");
                continue;
            }
            if (given == own)
                throw Wrong($"{place}.interface", Member(json, "interface")!.Value, $"another name: the container runtime attaches {own} itself");
            if (given is { } twice && others.Any(o => o.Name == twice))
                throw Wrong($"{place}.interface", Member(json, "interface")!.Value, "a name that no other interface of the pod has");
            var name = given ?? NextFree(taken);
            var further = Interface(json, place, name, network, !hasDefaultGateway);
            hasDefaultGateway |= further.IsDefaultGateway;
            others.Add(further);
        }
        return WithRoutes(mine, others.ToImmutable());
    }

    /// <summary>The list of interfaces: the whole annotation in ONAP's format, a member of it in later formats.</summary>
    private ImmutableArray<(JsonElement Json, string Place)> Elements(JsonElement json)
    {
        var path = "";
        if (annotations.Key == InterfaceAnnotations.NfnKey)
        {
            if (json.ValueKind != JsonValueKind.Object)
                throw Wrong(Whole(annotations.Key), json, "an object like {\"type\": \"ovn4nfv\", \"interface\": [{\"name\": \"NETWORK\", \"interface\": \"net0\"}]}");
            if (Member(json, "type") is { } type && !(type.ValueKind == JsonValueKind.String && type.GetString() is "" or Type))
                throw Wrong(Place(annotations.Key) + "type", type, $"\"{Type}\"");
            if (Member(json, "interface") is not { } list)
                return [];
            (json, path) = (list, "interface");
        }
        if (json.ValueKind != JsonValueKind.Array)
            throw Wrong(path.Length == 0 ? Whole(annotations.Key) : Place(annotations.Key) + path, json, "a list like [{\"name\": \"NETWORK\", \"interface\": \"net0\"}]");
        return [.. json.EnumerateArray().Select((element, i) =>
        {
            var place = string.Create(CultureInfo.InvariantCulture, $"{Place(annotations.Key)}{path}[{i}]");
            return element.ValueKind == JsonValueKind.Object ? (element, place) : throw Wrong(place, element, "an object");
        })];
    }

    private FurtherInterface Interface(JsonElement json, string place, InterfaceName name, NetworkName? network, bool mayBeDefault)
    {
        if (Text(json, place, "netType") is { Text: var type } && type is not ("virtual" or "provider"))
            throw new CniJsonException($"{place}.netType", $"\"{type}\"", "\"virtual\" or \"provider\"");
        IpAddress? address = null, gateway = null;
        MacAddress? mac = null;
        if (Text(json, place, "ipAddress", "ip_address") is { } ip)
            address = CniArgs.TryAddress(ip.Text, out var parsed) ? parsed : throw ip.Wrong("an IP address, with or without a prefix length");
        if (Text(json, place, "macAddress", "mac_address") is { } hardware)
            mac = MacRule.TryParse(hardware.Text, out var parsed) ? parsed : throw hardware.Wrong(MacRule.Text);
        if (Text(json, place, "gwIPaddress", "gateway_ip") is { } router)
            gateway = CniArgs.TryAddress(router.Text, out var parsed) ? parsed : throw router.Wrong("an IP address of the interface's network");
        return new FurtherInterface(place, name, network, address, mac, gateway, IsDefaultGateway(json, place) && mayBeDefault, []);
    }

    /// <summary>If several interfaces request the default route, the first one gets it.</summary>
    private static bool IsDefaultGateway(JsonElement json, string place)
    {
        if (Member(json, "defaultGateway") is not { } member)
            return false;
        return (member.ValueKind == JsonValueKind.String ? member.GetString() : member.GetRawText()) switch
        {
            "true" => true,
            "false" or "" => false,
            _ => throw Wrong($"{place}.defaultGateway", member, "\"true\" or \"false\""),
        };
    }

    private static NetworkName? NetworkOf(JsonElement json, string place)
    {
        var rule = "a virtual network's name, as fabric network list shows it";
        if (Text(json, place, "name") is not { } name)
            throw new CniJsonException($"{place}.name", null, rule);
        if (s_defaultNetworks.Contains(name.Text, StringComparer.Ordinal))
            return null;
        return NetworkName.TryParse(name.Text, null, out var network) ? network : throw name.Wrong(rule);
    }

    private static InterfaceName? InterfaceOf(JsonElement json, string place) =>
        Text(json, place, "interface", "interfaceRequest") is not { } name ? null
        : InterfaceName.TryParse(name.Text, null, out var parsed) ? parsed
        : throw name.Wrong($"an interface's name: {InterfaceName.Fault(name.Text)}");

    private static InterfaceName NextFree(HashSet<InterfaceName> taken)
    {
        for (var i = 0; ; i++)
        {
            var name = new InterfaceName(string.Create(CultureInfo.InvariantCulture, $"net{i}"));
            if (taken.Add(name))
                return name;
        }
    }

    private FurtherInterfaces WithRoutes(FurtherInterface? mine, ImmutableArray<FurtherInterface> others)
    {
        if (annotations.Routes is not { } text)
            return new FurtherInterfaces(mine, [], others);
        var list = Parse(InterfaceAnnotations.RoutesKey, text);
        if (list.ValueKind != JsonValueKind.Array)
            throw Wrong(Whole(InterfaceAnnotations.RoutesKey), list, "a list like [{\"dst\": \"10.9.0.0/16\", \"gw\": \"10.8.0.1\", \"dev\": \"net0\"}]");
        var ownRoutes = ImmutableArray.CreateBuilder<WantedRoute>();
        foreach (var (json, i) in list.EnumerateArray().Select((json, i) => (json, i)))
        {
            var place = string.Create(CultureInfo.InvariantCulture, $"{Place(InterfaceAnnotations.RoutesKey)}[{i}]");
            if (json.ValueKind != JsonValueKind.Object)
                throw Wrong(place, json, "an object");
            var route = Route(json, place);
            var device = Text(json, place, "dev") ?? throw new CniJsonException($"{place}.dev", null, "the name of an interface of the pod");
            if (device.Text == own.Value)
            {
                ownRoutes.Add(route);
                continue;
            }
            var at = others.Select(o => o.Name.Value).ToList().IndexOf(device.Text);
            if (at < 0)
                throw device.Wrong($"an interface of the pod: {string.Join(", ", others.Select(o => o.Name).Prepend(own))}");
            others = others.SetItem(at, others[at] with { Routes = others[at].Routes.Add(route) });
        }
        return new FurtherInterfaces(mine, ownRoutes.ToImmutable(), others);
    }

    private static WantedRoute Route(JsonElement json, string place)
    {
        const string Rule = "ADDRESS/PREFIX with the host bits zero, like 10.9.0.0/16";
        var to = Text(json, place, "dst") ?? throw new CniJsonException($"{place}.dst", null, Rule);
        var destination = Cidr.TryParse(to.Text, null, out var cidr) ? cidr
            : IpAddress.TryParse(to.Text, null, out var host) ? new Cidr(host, host.Width)
            : throw to.Wrong(Rule);
        if (Text(json, place, "gw") is not { } via)
            return new WantedRoute(destination, null);
        return IpAddress.TryParse(via.Text, null, out var gateway) && gateway.IsV6 == destination.IsV6
            ? new WantedRoute(destination, gateway)
            : throw via.Wrong($"an {(destination.IsV6 ? "IPv6" : "IPv4")} address");
    }

    private JsonElement Parse(string key, string text)
    {
        try
        {
            using var document = JsonDocument.Parse(text);
            return document.RootElement.Clone();
        }
        catch (JsonException e)
        {
            throw new CniJsonException(Whole(key), text, $"JSON: {e.Message}");
        }
    }

    private string Whole(string key) => $"annotation {key} of pod {pod}";

    /// <summary>The message prefix for a path within the annotation.</summary>
    private string Place(string key) => Whole(key) + ": ";

    /// <summary>A string member; null if it is missing or empty.</summary>
    private static Field? Text(JsonElement json, string place, params ReadOnlySpan<string> names)
    {
        foreach (var name in names)
        {
            if (Member(json, name) is not { } member)
                continue;
            if (member.ValueKind != JsonValueKind.String)
                throw Wrong($"{place}.{name}", member, "a string");
            if (member.GetString()!.Trim() is { Length: > 0 } text)
                return new Field($"{place}.{name}", text);
        }
        return null;
    }

    private static JsonElement? Member(JsonElement json, string name)
    {
        foreach (var member in json.EnumerateObject())
        {
            if (member.Name.Equals(name, StringComparison.OrdinalIgnoreCase) && member.Value.ValueKind != JsonValueKind.Null)
                return member.Value;
        }
        return null;
    }

    private static CniJsonException Wrong(string key, JsonElement value, string rule) => CniJson.Wrong(key, value, rule);

    private sealed record Field(string Key, string Text)
    {
        public CniJsonException Wrong(string rule) => new(Key, $"\"{Text}\"", rule);
    }
}
