using System.Collections.Immutable;
using System.Globalization;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Services.Agent;

/// <summary>Validates Service objects and converts them to definitions, without I/O.</summary>
public static class ServiceObjectReader
{
    /// <summary>Excludes the Services that another program serves, and the endpoints of headless ones.</summary>
    public const string Selector = $"!{Headless},!{ProxyName}";

    private const string Headless = "service.kubernetes.io/headless";
    private const string ProxyName = ServiceObject.ProxyNameLabel;

    private const int DefaultAffinitySeconds = 10_800;
    private const int MaxAffinitySeconds = 86_400;

    /// <returns>Null for a Service that nodes do not serve: one that is headless, an ExternalName, or another program's.</returns>
    public static ServiceDefinition? Read(ServiceObject service)
    {
        var spec = service.Spec ?? new ServiceSpec();
        if (IsUnproxied(service.Metadata) || spec.Type == "ExternalName" || spec.ClusterIPs is not [var first, ..] || first is "None" or "")
            return null;
        var problems = new List<ServiceProblem>();
        var addresses = ReadAddresses(service, problems);
        var ports = ReadPorts(spec.Ports ?? [], problems);
        return new ServiceDefinition(service.Metadata.CreationTimestamp ?? default, addresses, ports)
        {
            AffinitySeconds = spec.SessionAffinity == "ClientIP" ? ReadAffinity(spec.SessionAffinityConfig?.ClientIP?.TimeoutSeconds, problems) : 0,
            InternalPolicy = ParsePolicy(spec.InternalTrafficPolicy),
            ExternalPolicy = ParsePolicy(spec.ExternalTrafficPolicy),
            SourceRanges = ReadSourceRanges(spec.LoadBalancerSourceRanges ?? [], problems),
            HealthCheckNodePort = spec.HealthCheckNodePort is > 0 and <= ushort.MaxValue and var port ? (ushort)port : (ushort)0,
            Problems = [.. problems.Take(MaxProblems)],
        };
    }

    /// <summary>The maximum number of problems reported for one object, to keep the report readable.</summary>
    internal const int MaxProblems = 20;

    internal static bool IsUnproxied(ObjectMeta metadata) => metadata.Labels is { } labels && (labels.ContainsKey(Headless) || labels.ContainsKey(ProxyName));

    public static byte ProtocolOf(ServicePort port) => port.Protocol switch
    {
        null or "TCP" => PortRange.Tcp,
        "UDP" => PortRange.Udp,
        "SCTP" => PortRange.Sctp,
        _ => 0,
    };

    private static TrafficPolicy ParsePolicy(string? text) => text == "Local" ? TrafficPolicy.Local : TrafficPolicy.Cluster;

    private static ImmutableArray<ServiceAddress> ReadAddresses(ServiceObject service, List<ServiceProblem> problems)
    {
        var found = new List<ServiceAddress>();
        var spec = service.Spec!;
        Add("spec.clusterIPs", spec.ClusterIPs ?? [], ServiceAddressKind.Cluster);
        Add("spec.externalIPs", spec.ExternalIPs ?? [], ServiceAddressKind.External);
        var ingress = service.Status?.LoadBalancer?.Ingress ?? [];
        // With ipMode Proxy, client packets arrive addressed to a node, and pod traffic must go through the load balancer.
        Add("status.loadBalancer.ingress", [.. ingress.Select(i => i.IpMode is null or "VIP" ? i.Ip ?? "" : "")], ServiceAddressKind.LoadBalancer);
        // The ClusterIPs determine the Service's IP families.
        return [.. found.DistinctBy(a => a.Address).Where(a => found.Exists(c => c.Kind == ServiceAddressKind.Cluster && c.Address.IsV6 == a.Address.IsV6))];

        void Add(string field, ImmutableArray<string> texts, ServiceAddressKind kind)
        {
            foreach (var (index, text) in texts.Index().Where(t => t.Item.Length > 0))
            {
                if (!IpAddress.TryParse(text, CultureInfo.InvariantCulture, out var address))
                    problems.Add(new ServiceProblem($"{field}[{index}]", Truncate(text), "not an IP address, so the Service is not served there"));
                else if (SpecialAddress.NameOf(address) is { } special)
                    problems.Add(new ServiceProblem($"{field}[{index}]", Truncate(text), $"{special}, so the Service is not served there"));
                else if (kind == ServiceAddressKind.Cluster && found.Exists(a => a.Address.IsV6 == address.IsV6))
                    problems.Add(new ServiceProblem($"{field}[{index}]", Truncate(text), "only the first ClusterIP of each IP family is served"));
                else
                    found.Add(new ServiceAddress(address, kind));
            }
        }
    }

    private static ImmutableArray<PortDefinition> ReadPorts(ImmutableArray<ServicePort> ports, List<ServiceProblem> problems)
    {
        var found = new List<PortDefinition>();
        foreach (var (index, port) in ports.Index())
        {
            var (field, protocol) = ($"spec.ports[{index}]", ProtocolOf(port));
            if (protocol == 0)
                problems.Add(new ServiceProblem($"{field}.protocol", Truncate(port.Protocol!), "only TCP, UDP and SCTP are served"));
            else if (port.Port is not (> 0 and <= ushort.MaxValue and var number))
                problems.Add(new ServiceProblem($"{field}.port", FormatNumber(port.Port), "write a port from 1 to 65535"));
            else if (found.Exists(p => (p.Protocol, p.Port) == (protocol, number)))
                problems.Add(new ServiceProblem($"{field}.port", FormatNumber(number),
                    "an earlier port of the Service has the same number and protocol, and that one is served"));
            else if (found.Exists(p => (p.Name, p.Protocol) == (port.Name ?? "", protocol)))
                problems.Add(new ServiceProblem($"{field}.name", Truncate(port.Name ?? ""),
                    "an earlier port has the same name and protocol, and that one is served"));
            else
                found.Add(new PortDefinition(port.Name ?? "", protocol, (ushort)number, ReadNodePort($"{field}.nodePort", port.NodePort ?? 0, protocol)));
        }
        return [.. found];

        ushort ReadNodePort(string field, int number, byte protocol)
        {
            var isDuplicate = number != 0 && found.Exists(p => p.Protocol == protocol && p.NodePort == number);
            if (!isDuplicate && number is >= 0 and <= ushort.MaxValue)
                return (ushort)number;
            problems.Add(new ServiceProblem(field, FormatNumber(number), isDuplicate
                ? "an earlier port of the Service has the same number and protocol, and that one is served"
                : "not a valid port, so this node port is not opened"));
            return 0;
        }
    }

    private static int ReadAffinity(int? seconds, List<ServiceProblem> problems)
    {
        if ((seconds ?? DefaultAffinitySeconds) is >= 1 and <= MaxAffinitySeconds and var valid)
            return valid;
        problems.Add(new ServiceProblem("spec.sessionAffinityConfig.clientIP.timeoutSeconds", FormatNumber(seconds),
            $"not between 1 and {MaxAffinitySeconds}, so the default of {DefaultAffinitySeconds} applies"));
        return DefaultAffinitySeconds;
    }

    /// <summary>An invalid range admits no client, so a Service that was meant to be restricted stays restricted.</summary>
    public static ImmutableArray<Cidr>? ReadSourceRanges(ImmutableArray<string> texts, List<ServiceProblem> problems)
    {
        if (texts.IsEmpty)
            return null;
        var found = new List<Cidr>();
        foreach (var (index, text) in texts.Index())
        {
            // The API allows spaces around it, and host bits.
            var parts = text.Trim().Split('/');
            if (parts.Length == 2 && IpAddress.TryParse(parts[0], CultureInfo.InvariantCulture, out var address)
                && int.TryParse(parts[1], NumberStyles.None, CultureInfo.InvariantCulture, out var prefix) && prefix <= address.Width)
                found.Add(new Cidr(address, prefix));
            else
                problems.Add(new ServiceProblem($"spec.loadBalancerSourceRanges[{index}]", Truncate(text),
                    "not a valid CIDR, so it matches no client"));
        }
        return [.. found.Distinct().Order()];
    }

    internal static string Truncate(string text) => text.Length == 0 ? "\"\"" : text.Length <= 60 ? text : $"{text[..59]}…";

    internal static string FormatNumber(int? number) => number?.ToString(CultureInfo.InvariantCulture) ?? "";
}
