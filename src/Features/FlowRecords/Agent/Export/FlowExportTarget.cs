using System.Collections.Immutable;
using Microsoft.AspNetCore.WebUtilities;

namespace Fabric.FlowRecords.Agent;

public enum FlowExportFormat
{
    JsonLines,
    Ipfix,
    Otlp,
}

/// <summary>A destination of <c>--flow-export</c>.</summary>
/// <param name="Url">With its default port and path, and without the filter.</param>
public sealed record FlowExportTarget(FlowExportFormat Format, Uri Url, TrafficFilter Filter)
{
    private const int IpfixPort = 4739;

    public string Name => Url.ToString().TrimEnd('/');

    /// <exception cref="FormatException">The text is not a valid destination; the message gives the expected format.</exception>
    public static FlowExportTarget Parse(string text)
    {
        // Uri accepts a plain path as a file URL, but then does not parse its query.
        if (!Uri.TryCreate(text.StartsWith('/') ? $"file://{text}" : text, UriKind.Absolute, out var url) || FormatOf(url) is not { } format)
            throw new FormatException($"'{text}' is not file:///PATH, ipfix://HOST[:PORT] or the http:// or https:// URL of an OTLP collector");
        if (url.UserInfo.Length > 0)
            throw new FormatException($"the URL of {url.Host} must not hold credentials: set OTEL_EXPORTER_OTLP_HEADERS");
        var query = QueryHelpers.ParseQuery(url.Query);
        if (query.FirstOrDefault(q => !TrafficFilter.Parameters.Contains(q.Key) || q.Value.Count > 1).Key is { } unknown)
            throw new FormatException($"'{text}' has the unknown or repeated filter '{unknown}': give each of {string.Join(", ", TrafficFilter.Parameters)} at most once");
        var plain = new UriBuilder(url) { Query = "" };
        if (format == FlowExportFormat.Ipfix && url.Port < 0)
            plain.Port = IpfixPort;
        if (format == FlowExportFormat.Otlp && url.AbsolutePath == "/")
            plain.Path = "/v1/logs";
        try
        {
            return new FlowExportTarget(format, plain.Uri, TrafficFilter.Parse(name => query.GetValueOrDefault(name)));
        }
        catch (TrafficFilterException e)
        {
            throw new FormatException($"in '{text}', {e.Message}", e);
        }
    }

    private static FlowExportFormat? FormatOf(Uri url) => url switch
    {
        { Scheme: "file", Host: "" } when !url.AbsolutePath.EndsWith('/') => FlowExportFormat.JsonLines,
        { Scheme: "ipfix", Host.Length: > 0, Port: not 0, AbsolutePath: "/" } => FlowExportFormat.Ipfix,
        { Scheme: "http" or "https" } => FlowExportFormat.Otlp,
        _ => null,
    };
}
