using System.Net;
using Fabric.Agent.Options;
using Fabric.Kubernetes;

namespace Fabric.Archive.Agent;

/// <summary>The agent's options for the history server, which archives the nodes' journals and flow records.</summary>
/// <param name="Url">Null if <paramref name="Service"/> names the server, or if there is none.</param>
public sealed record ArchiveOptions(Uri? Url, ObjectKey? Service, string TlsFolder, TimeSpan Interval)
{
    private const string ServerOption = "history-server", ServicePrefix = "service:";

    public static OptionSpec[] Specs =>
    [
        new("history-server", "URL", "The history server to copy journals and flow records to: https://HOST[:PORT], or service:NAMESPACE/NAME.", ""),
        new("history-tls-dir", "DIR", "The folder with ca.crt, tls.crt and tls.key for the history server.", "/etc/fabric-history"),
        new("history-interval", "TIME", "The time between uploads to the history server. If a node is lost, about this much history is lost.", "10s"),
        new("history-query-address", "ADDR:PORT|off", "The listen address for read-only queries from the history server, with mutual TLS.", "off"),
    ];

    /// <summary>Null if queries through the history server are disabled.</summary>
    public IPEndPoint? QueryAddress { get; private init; }

    public bool IsEnabled => Url is not null || Service is not null;

    internal static ArchiveOptions Read(NodeOptions node, OptionValues values)
    {
        var text = values.Raw.Text(ServerOption)!;
        var options = new ArchiveOptions(
            null, null, values.AbsolutePath("history-tls-dir"), values.Duration("history-interval", TimeSpan.FromSeconds(1), TimeSpan.FromMinutes(1)))
        {
            QueryAddress = values.ListenAddress("history-query-address"),
        };
        if (options.QueryAddress is not null)
            values.FailWithoutKubernetes(node, "history-query-address", "Kubernetes decides which users may run queries");
        if (text.StartsWith(ServicePrefix, StringComparison.Ordinal) && text[ServicePrefix.Length..].Split('/') is [{ Length: > 0 } ns, { Length: > 0 } name])
        {
            values.FailWithoutKubernetes(node, ServerOption, "a Service address needs the Kubernetes API");
            return options with { Service = new ObjectKey(ns, name) };
        }
        if (Uri.TryCreate(text, UriKind.Absolute, out var url) && url is { Scheme: "https", PathAndQuery: "/", UserInfo: "" })
        {
            var hasPort = text.TrimEnd('/').EndsWith($":{url.Port}", StringComparison.Ordinal);
            return options with { Url = hasPort ? url : new UriBuilder(url) { Port = ArchiveRoutes.DefaultPort }.Uri };
        }
        if (text.Length > 0)
            values.Fail(ServerOption, "it must be https://HOST[:PORT] without a path or a password, or service:NAMESPACE/NAME");
        return options;
    }

    public override string ToString() => Url?.Authority ?? $"Service {Service}";
}
