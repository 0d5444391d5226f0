namespace Fabric.Kubernetes;

/// <summary>One request to the API server.</summary>
/// <param name="Path">From the API's root, with its query.</param>
/// <param name="Body">Creates the body for each attempt.</param>
internal sealed record ApiCall(HttpMethod Method, string Path, Func<HttpContent>? Body = null)
{
    /// <summary>The verb and the resource, for messages.</summary>
    public string Name { get; init; } = $"{Method} {Path.Split('?')[0]}";

    /// <summary>The selectors of a list or a watch.</summary>
    public ObjectQuery? Query { get; init; }

    /// <summary>Whether the server may answer from its cache. Success then does not prove that it reaches etcd.</summary>
    public bool IsCached { get; init; }

    /// <summary>Whether the response may be compressed. The API server does that above 128 KiB. A proxy might buffer a compressed watch.</summary>
    public bool AcceptsGzip { get; init; }

    /// <summary>Equal for all retries of a request.</summary>
    public string Key => $"{Name} {Query?.LabelSelector} {Query?.FieldSelector}";
}
