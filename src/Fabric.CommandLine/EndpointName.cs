using System.Globalization;
using System.Text.RegularExpressions;
using Fabric.Messages;

namespace Fabric.CommandLine;

/// <summary>The kind of object that an argument names.</summary>
public enum EndpointKind
{
    /// <summary>A pod, or else a Service, or else a workload.</summary>
    Any,
    Address,
    Domain,
    Pod,
    Service,
    Deployment,
    StatefulSet,
    DaemonSet,
    ReplicaSet,
    Job,
    CronJob,
    Node,
}

/// <summary>A pod, a workload, a Service, a node, an address or a DNS name, as the user wrote it. All commands parse their names here.</summary>
/// <param name="Namespace">For a domain name, the namespace that the client searches first.</param>
public sealed partial record EndpointName(EndpointKind Kind, string Namespace, string Name)
{
    /// <summary>The namespace of a name that matches in all namespaces.</summary>
    public const string AnyNamespace = "*";

    public IpAddress? Address { get; private init; }

    public ushort? Port { get; init; }

    /// <summary>The kind as it was written. Without a namespace before it, it may be a namespace itself, as in <c>job/runner</c>.</summary>
    public string? KindPrefix { get; private init; }

    public bool IsLocalhost => KindPrefix is null && Name is "localhost" or "127.0.0.1" or "::1";

    /// <summary>What the name can refer to.</summary>
    public NameKinds PossibleKinds => Kind switch
    {
        EndpointKind.Any => NameKinds.Pods | NameKinds.Service,
        EndpointKind.Address => NameKinds.Address,
        EndpointKind.Domain => NameKinds.Domain,
        EndpointKind.Pod => NameKinds.Pod,
        EndpointKind.Service => NameKinds.Service,
        EndpointKind.Node => NameKinds.Node,
        _ => NameKinds.Workload,
    };

    /// <summary>The pods that the name may mean as it stands, as NAMESPACE/NAME. A namespace that is named like a kind comes first.</summary>
    public IEnumerable<string> PodKeys => new[] { KindPrefix, Kind is EndpointKind.Any or EndpointKind.Pod && Namespace != AnyNamespace ? Namespace : null }
        .OfType<string>().Select(ns => $"{ns}/{Name}");

    /// <summary>The scheme, if it was given as a URL.</summary>
    public string? Scheme { get; private init; }

    /// <exception cref="CommandException">The text has none of the accepted forms.</exception>
    public static EndpointName Parse(string text, string ns) =>
        TryParse(text, ns) ?? throw new CommandException(ExitCode.Usage, $"'{text}' is not {NameKinds.Target.Describe()}");

    /// <returns>Null if the text has none of the accepted forms.</returns>
    /// <exception cref="CommandException">Only its port is invalid.</exception>
    public static EndpointName? TryParse(string text, string ns) => ParseWithPort(text, ns, out var isPortValid) is var name && isPortValid
        ? name
        : throw new CommandException(ExitCode.Usage, $"the port in '{text}' is not a number from 1 to 65535");

    public static bool IsValid(string text) => ParseWithPort(text, "", out var isPortValid) is not null && isPortValid;

    public static EndpointName FromAddress(IpAddress address, string ns = "") => new(EndpointKind.Address, ns, $"{address}") { Address = address };

    /// <summary>The port of <c>--port</c>, or else of the name. Only a URL's port, which may be implied, can be overridden.</summary>
    /// <exception cref="CommandException">They differ.</exception>
    public ushort? ResolvePort(ushort? option) => option is null || Port is null || option == Port || Scheme is not null
        ? option ?? Port
        : throw new CommandException(ExitCode.Usage, $"{this} has the port {Port}, and --port is {option}: leave out one of them");

    /// <summary>Whether an object's NAMESPACE/NAME has this namespace and name, whatever its kind.</summary>
    public bool HasKey(string? key) => NameInNamespace(key) == Name;

    /// <summary>Whether this is the name of the pod NAMESPACE/NAME.</summary>
    public bool IsPod(string? key) => Kind is EndpointKind.Any or EndpointKind.Pod && HasKey(key) || KindPrefix is not null && key == $"{KindPrefix}/{Name}";

    /// <summary>Whether this is the name of a workload that the pod NAMESPACE/NAME belongs to.</summary>
    public bool HasPod(string? key) => PossibleKinds.HasFlag(NameKinds.Workload) && NameInNamespace(key) is { } pod && PodNames.BelongsTo(pod, Kind, Name);

    public override string ToString() => Kind switch
    {
        EndpointKind.Address or EndpointKind.Domain => Name,
        EndpointKind.Any or EndpointKind.Pod => $"{Namespace}/{Name}",
        EndpointKind.Node => $"node {Name}",
        _ => $"{Kind} {Namespace}/{Name}",
    };

    private string? NameInNamespace(string? key) => key?.Split('/') is [var ns, var name] && (ns == Namespace || Namespace == AnyNamespace) ? name : null;

    private static EndpointName? ParseWithPort(string text, string ns, out bool isPortValid)
    {
        isPortValid = true;
        if (IpAddress.TryParse(text, null, out var address))
            return FromAddress(address, ns);
        if (text.Contains("://", StringComparison.Ordinal))
            return ParseUrl(text, ns);
        var colon = text.LastIndexOf(':');
        if (colon < 0)
            return ParseName(text, ns);
        if (ParseName(text[..colon], ns) is not { } host)
            return null;
        isPortValid = ushort.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port) && port > 0;
        return host with { Port = port };
    }

    private static EndpointName? ParseUrl(string text, string ns)
    {
        if (!Uri.TryCreate(text.StartsWith("jdbc:", StringComparison.Ordinal) ? text["jdbc:".Length..] : text, UriKind.Absolute, out var url)
            || ParseName(url.IdnHost, ns) is not { } host)
            return null;
        ushort? port = url.Port > 0 ? (ushort)url.Port : url.Scheme switch
        {
            "postgres" or "postgresql" => 5432,
            "mysql" => 3306,
            "redis" or "rediss" => 6379,
            "mongodb" => 27017,
            "amqp" => 5672,
            _ => null,
        };
        return host with { Kind = host.Address is null ? EndpointKind.Domain : EndpointKind.Address, Port = port, Scheme = url.Scheme };
    }

    private static EndpointName? ParseName(string text, string ns) => text.Split('/') switch
    {
        _ when IpAddress.TryParse(text.Trim('[', ']'), null, out var address) => FromAddress(address, ns),
        var parts when !parts.All(part => NamePattern().IsMatch(part)) => null,
        [var name] when name.All(letter => char.IsAsciiDigit(letter) || letter == '.') => null,
        [var name] => new(name.Contains('.', StringComparison.Ordinal) ? EndpointKind.Domain : EndpointKind.Any, ns, name.TrimEnd('.').ToLowerInvariant()),
        [var prefix, var name] => KindOf(prefix) is { } kind ? new(kind, ns, name) { KindPrefix = prefix } : new(EndpointKind.Any, prefix, name),
        [var givenNs, var prefix, var name] when KindOf(prefix) is { } kind => new(kind, givenNs, name),
        [var prefix, var givenNs, var name] when KindOf(prefix) is { } kind => new(kind, givenNs, name),
        _ => null,
    };

    /// <summary>Parses a kind in any of kubectl's spellings, with or without its API group.</summary>
    private static EndpointKind? KindOf(string prefix) => prefix.Split('.')[0].ToLowerInvariant() switch
    {
        "po" or "pod" or "pods" => EndpointKind.Pod,
        "svc" or "service" or "services" => EndpointKind.Service,
        "deploy" or "deployment" or "deployments" => EndpointKind.Deployment,
        "sts" or "statefulset" or "statefulsets" => EndpointKind.StatefulSet,
        "ds" or "daemonset" or "daemonsets" => EndpointKind.DaemonSet,
        "rs" or "replicaset" or "replicasets" => EndpointKind.ReplicaSet,
        "job" or "jobs" => EndpointKind.Job,
        "cj" or "cronjob" or "cronjobs" => EndpointKind.CronJob,
        "no" or "node" or "nodes" => EndpointKind.Node,
        _ => null,
    };

    [GeneratedRegex(@"\A[A-Za-z0-9_][A-Za-z0-9_.-]{0,252}\z")]
    internal static partial Regex NamePattern();
}
