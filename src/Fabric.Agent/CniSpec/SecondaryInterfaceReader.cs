using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using Fabric.Cluster;
using Fabric.Messages;

namespace Fabric.Agent.CniSpec;

/// <summary>Reads the interfaces that a pod's annotations ask for, in the formats of all three generations of the CNI plugin ovn4nfv.</summary>
/// <remarks>
/// As in ovn4nfv, member names are case-insensitive and unknown members are ignored. Input that ovn4nfv rejected silently, such as a missing interface name, is
/// completed here if its meaning is clear.
/// </remarks>
internal sealed class SecondaryInterfaceReader(InterfaceAnnotations annotations, PodRef pod, InterfaceName primaryName)
{
    /// <summary>The names of ovn4nfv's default network. They map to Fabric's default network.</summary>
    private static readonly string[] s_defaultNetworks = ["ovn4nfvk8s-default-nw", "ovn4nfv-default-nw", VtepMesh.DefaultNetwork];

    private const string Type = "ovn4nfv";

    /// <param name="primaryName">The interface that the runtime attaches. No other interface may have its name.</param>
    /// <returns>The interfaces, or an invalid-configuration error (CNI code 7) that names the annotation, element and field.</returns>
    public static (RequestedInterfaces? Interfaces, CniError? Error) Read(
        InterfaceAnnotations annotations, PodRef pod, InterfaceName primaryName, CorrelationId correlation)
    {
        try
        {
            return (new SecondaryInterfaceReader(annotations, pod, primaryName).Read(), null);
        }
        catch (CniJsonException e)
        {
            return (null, CniErrors.InvalidConfiguration(e.Key, e.Value, e.Rule, correlation));
        }
    }

    private RequestedInterfaces Read()
    {
        var elements = annotations.Text is { } text ? Elements(Parse(annotations.Key, text)) : [];
        var names = elements.Select(e => InterfaceOf(e.Json, e.Location)).ToArray();
        SecondaryInterface? primary = null;
        var secondaries = ImmutableArray.CreateBuilder<SecondaryInterface>();
        var taken = names.OfType<InterfaceName>().ToHashSet();
        var hasDefaultGateway = false;
        foreach (var ((json, location), requestedName) in elements.Zip(names))
        {
            var network = NetworkOf(json, location);
            // As in ovn4nfv, an entry for the default network that names no other interface configures the pod's primary interface.
            if (network is null && (requestedName is null || requestedName == primaryName))
            {
                primary = primary is null
                    ? Interface(json, location, primaryName, null, false)
                    : throw Invalid(location, json, "the only entry for the pod's primary interface");
                continue;
            }
            if (requestedName == primaryName)
                throw Invalid($"{location}.interface", Member(json, "interface")!.Value, $"another name: the container runtime attaches {primaryName} itself");
            if (requestedName is { } duplicate && secondaries.Any(o => o.Name == duplicate))
                throw Invalid($"{location}.interface", Member(json, "interface")!.Value, "a name that no other interface of the pod has");
            var name = requestedName ?? NextFreeName(taken);
            var secondary = Interface(json, location, name, network, !hasDefaultGateway);
            hasDefaultGateway |= secondary.IsDefaultGateway;
            secondaries.Add(secondary);
        }
        return WithRoutes(primary, secondaries.ToImmutable());
    }

    /// <summary>The list of interfaces: the whole annotation in ONAP's format, a member of it in later formats.</summary>
    private ImmutableArray<(JsonElement Json, string Location)> Elements(JsonElement json)
    {
        var path = "";
        if (annotations.Key == InterfaceAnnotations.NfnKey)
        {
            if (json.ValueKind != JsonValueKind.Object)
                throw Invalid(AnnotationLabel(annotations.Key), json,
                    "an object like {\"type\": \"ovn4nfv\", \"interface\": [{\"name\": \"NETWORK\", \"interface\": \"net0\"}]}");
            if (Member(json, "type") is { } type && !(type.ValueKind == JsonValueKind.String && type.GetString() is "" or Type))
                throw Invalid(LocationPrefix(annotations.Key) + "type", type, $"\"{Type}\"");
            if (Member(json, "interface") is not { } list)
                return [];
            (json, path) = (list, "interface");
        }
        if (json.ValueKind != JsonValueKind.Array)
            throw Invalid(path.Length == 0 ? AnnotationLabel(annotations.Key) : LocationPrefix(annotations.Key) + path, json,
                "a list like [{\"name\": \"NETWORK\", \"interface\": \"net0\"}]");
        return [.. json.EnumerateArray().Select((element, i) =>
        {
            var location = string.Create(CultureInfo.InvariantCulture, $"{LocationPrefix(annotations.Key)}{path}[{i}]");
            return element.ValueKind == JsonValueKind.Object ? (element, location) : throw Invalid(location, element, "an object");
        })];
    }

    private SecondaryInterface Interface(JsonElement json, string location, InterfaceName name, NetworkName? network, bool mayBeDefault)
    {
        if (Text(json, location, "netType") is { Text: var type } && type is not ("virtual" or "provider"))
            throw new CniJsonException($"{location}.netType", $"\"{type}\"", "\"virtual\" or \"provider\"");
        IpAddress? address = null, gateway = null;
        MacAddress? mac = null;
        if (Text(json, location, "ipAddress", "ip_address") is { } ip)
            address = CniArgs.TryParseAddress(ip.Text, out var parsed) ? parsed : throw ip.Invalid("an IP address, with or without a prefix length");
        if (Text(json, location, "macAddress", "mac_address") is { } macField)
            mac = MacRule.TryParse(macField.Text, out var parsed) ? parsed : throw macField.Invalid(MacRule.Text);
        if (Text(json, location, "gwIPaddress", "gateway_ip") is { } gatewayField)
            gateway = CniArgs.TryParseAddress(gatewayField.Text, out var parsed)
                ? parsed
                : throw gatewayField.Invalid("an IP address of the interface's network");
        return new SecondaryInterface(location, name, network, address, mac, gateway, IsDefaultGateway(json, location) && mayBeDefault, []);
    }

    /// <summary>If several interfaces request the default route, the first one gets it.</summary>
    private static bool IsDefaultGateway(JsonElement json, string location)
    {
        if (Member(json, "defaultGateway") is not { } member)
            return false;
        return (member.ValueKind == JsonValueKind.String ? member.GetString() : member.GetRawText()) switch
        {
            "true" => true,
            "false" or "" => false,
            _ => throw Invalid($"{location}.defaultGateway", member, "\"true\" or \"false\""),
        };
    }

    private static NetworkName? NetworkOf(JsonElement json, string location)
    {
        var rule = "a virtual network's name, as fabric network list shows it";
        if (Text(json, location, "name") is not { } name)
            throw new CniJsonException($"{location}.name", null, rule);
        if (s_defaultNetworks.Contains(name.Text, StringComparer.Ordinal))
            return null;
        return NetworkName.TryParse(name.Text, null, out var network) ? network : throw name.Invalid(rule);
    }

    private static InterfaceName? InterfaceOf(JsonElement json, string location) =>
        Text(json, location, "interface", "interfaceRequest") is not { } name ? null
        : InterfaceName.TryParse(name.Text, null, out var parsed) ? parsed
        : throw name.Invalid($"an interface's name: {InterfaceName.Validate(name.Text)}");

    private static InterfaceName NextFreeName(HashSet<InterfaceName> taken)
    {
        for (var i = 0; ; i++)
        {
            var name = new InterfaceName(string.Create(CultureInfo.InvariantCulture, $"net{i}"));
            if (taken.Add(name))
                return name;
        }
    }

    private RequestedInterfaces WithRoutes(SecondaryInterface? primary, ImmutableArray<SecondaryInterface> secondaries)
    {
        if (annotations.Routes is not { } text)
            return new RequestedInterfaces(primary, [], secondaries);
        var list = Parse(InterfaceAnnotations.RoutesKey, text);
        if (list.ValueKind != JsonValueKind.Array)
            throw Invalid(AnnotationLabel(InterfaceAnnotations.RoutesKey), list,
                "a list like [{\"dst\": \"10.9.0.0/16\", \"gw\": \"10.8.0.1\", \"dev\": \"net0\"}]");
        var primaryRoutes = ImmutableArray.CreateBuilder<RequestedRoute>();
        foreach (var (json, i) in list.EnumerateArray().Select((json, i) => (json, i)))
        {
            var location = string.Create(CultureInfo.InvariantCulture, $"{LocationPrefix(InterfaceAnnotations.RoutesKey)}[{i}]");
            if (json.ValueKind != JsonValueKind.Object)
                throw Invalid(location, json, "an object");
            var route = Route(json, location);
            var device = Text(json, location, "dev") ?? throw new CniJsonException($"{location}.dev", null, "the name of an interface of the pod");
            if (device.Text == primaryName.Value)
            {
                primaryRoutes.Add(route);
                continue;
            }
            var index = secondaries.Select(o => o.Name.Value).ToList().IndexOf(device.Text);
            if (index < 0)
                throw device.Invalid($"an interface of the pod: {string.Join(", ", secondaries.Select(o => o.Name).Prepend(primaryName))}");
            secondaries = secondaries.SetItem(index, secondaries[index] with { Routes = secondaries[index].Routes.Add(route) });
        }
        return new RequestedInterfaces(primary, primaryRoutes.ToImmutable(), secondaries);
    }

    private static RequestedRoute Route(JsonElement json, string location)
    {
        const string Rule = "ADDRESS/PREFIX with the host bits zero, like 10.9.0.0/16";
        var to = Text(json, location, "dst") ?? throw new CniJsonException($"{location}.dst", null, Rule);
        var destination = Cidr.TryParse(to.Text, null, out var cidr) ? cidr
            : IpAddress.TryParse(to.Text, null, out var host) ? new Cidr(host, host.Width)
            : throw to.Invalid(Rule);
        if (Text(json, location, "gw") is not { } via)
            return new RequestedRoute(destination, null);
        return IpAddress.TryParse(via.Text, null, out var gateway) && gateway.IsV6 == destination.IsV6
            ? new RequestedRoute(destination, gateway)
            : throw via.Invalid($"an {(destination.IsV6 ? "IPv6" : "IPv4")} address");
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
            throw new CniJsonException(AnnotationLabel(key), text, $"JSON: {e.Message}");
        }
    }

    private string AnnotationLabel(string key) => $"annotation {key} of pod {pod}";

    /// <summary>The message prefix for a path within the annotation.</summary>
    private string LocationPrefix(string key) => AnnotationLabel(key) + ": ";

    /// <summary>A string member; null if it is missing or empty.</summary>
    private static Field? Text(JsonElement json, string location, params ReadOnlySpan<string> names)
    {
        foreach (var name in names)
        {
            if (Member(json, name) is not { } member)
                continue;
            if (member.ValueKind != JsonValueKind.String)
                throw Invalid($"{location}.{name}", member, "a string");
            if (member.GetString()!.Trim() is { Length: > 0 } text)
                return new Field($"{location}.{name}", text);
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

    private static CniJsonException Invalid(string key, JsonElement value, string rule) => CniJson.Invalid(key, value, rule);

    private sealed record Field(string Key, string Text)
    {
        public CniJsonException Invalid(string rule) => new(Key, $"\"{Text}\"", rule);
    }
}
