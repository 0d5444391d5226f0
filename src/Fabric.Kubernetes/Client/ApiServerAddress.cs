namespace Fabric.Kubernetes;

/// <summary>The address at which a pod reaches the API server: from the ConfigMap <c>fabric-api-server</c>, else from its environment.</summary>
/// <remarks>
/// The ConfigMap is a volume and not a source of environment variables: the kubelet needs the API server to resolve those, and would not restart
/// the container during an outage.
/// </remarks>
public sealed record ApiServerAddress(string Host, string Port)
{
    /// <summary>Where the manifests mount the optional ConfigMap <c>fabric-api-server</c>.</summary>
    public const string Folder = "/etc/fabric-api-server";

    /// <summary>What an operator does if a node can't reach the ClusterIP.</summary>
    public const string Remedy = "put the API server's own host and port into the ConfigMap fabric-system/fabric-api-server "
        + "(docs/guides/services.md)";

    public string Url => $"https://{(Host.Contains(':') ? $"[{Host}]" : Host)}:{Port}";

    /// <summary>The address for this process; null outside a pod.</summary>
    /// <exception cref="IOException">The ConfigMap's files can't be read.</exception>
    /// <exception cref="FormatException">The host or the port is invalid.</exception>
    public static ApiServerAddress? Read() => Read(Folder, Environment.GetEnvironmentVariable);

    /// <inheritdoc cref="Read()"/>
    public static ApiServerAddress? Read(string folder, Func<string, string?> environment)
    {
        var (configuredHost, configuredPort) = (ReadKey("host")?.Trim('[', ']'), ReadKey("port"));
        if (configuredHost is not null && Uri.CheckHostName(configuredHost) == UriHostNameType.Unknown)
            throw new FormatException(
                $"host '{configuredHost}' in the ConfigMap fabric-api-server must be an IP address or a DNS name, without scheme and port");
        if (configuredPort is not null && !(ushort.TryParse(configuredPort, out var number) && number > 0))
            throw new FormatException($"port '{configuredPort}' in the ConfigMap fabric-api-server must be a number from 1 to 65535");
        var (host, port) = (configuredHost ?? environment("KUBERNETES_SERVICE_HOST"), configuredPort ?? environment("KUBERNETES_SERVICE_PORT"));
        return string.IsNullOrEmpty(host) || string.IsNullOrEmpty(port) ? null : new ApiServerAddress(host, port);

        string? ReadKey(string name) => Path.Combine(folder, name) is var file && File.Exists(file) && File.ReadAllText(file).Trim() is { Length: > 0 } text
            ? text : null;
    }
}
