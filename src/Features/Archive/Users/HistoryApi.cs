using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Fabric.Archive;

/// <summary>The API that the history server adds to Kubernetes for users (docs/decisions/0045-access-for-teams.md).</summary>
public static class HistoryApi
{
    public const string Group = "history.fabric.cni.dev", Version = "v1alpha1", Root = $"/apis/{Group}/{Version}", ServiceName = $"{Version}.{Group}";

    /// <summary>The API server lets a request for this subresource run longer than a minute.</summary>
    public const string Subresource = "proxy";

    public const string QueryResource = "questions", AgentResource = "agents";

    /// <summary>A wildcard node name that selects any reachable agent.</summary>
    public const string AnyAgent = "-";

    /// <summary>The header that names a request's target node. An agent forwards requests for other nodes.</summary>
    public const string NodeHeader = "Fabric-Node";

    /// <summary>The port on which the history server listens for the API server, and the one on which agents listen for the history server.</summary>
    public const int Port = 9447, AgentPort = 9448;

    /// <summary>Takes a <see cref="CommandRequest"/>, and returns <see cref="OutputChunk"/>s as NDJSON.</summary>
    public static string QueryPath(string ns) => $"{Root}/namespaces/{Uri.EscapeDataString(ns)}/{QueryResource}/new/{Subresource}";

    /// <summary>The prefix of a node's read-only admin routes.</summary>
    public static string AgentPath(string node) => $"{Root}/{AgentResource}/{node}/{Subresource}";

    public static ResourceAccess QueryPermission(string ns) => new("create", Group, QueryResource, Subresource, "new", ns);

    public static ResourceAccess AgentReadPermission(string verb) => new(verb, Group, AgentResource, Subresource);
}

/// <summary>A CLI command that the history server runs for a namespace-scoped user.</summary>
/// <param name="Input">Its standard input.</param>
public sealed record CommandRequest(ImmutableArray<string> Arguments, byte[]? Input = null)
{
    /// <summary>The maximum size of the JSON body.</summary>
    public const int MaxBytes = 2 << 20;

    public const string TooLargeMessage = "a request may have at most 2 MiB: test fewer policies at once";
}

/// <summary>A piece of a command's output. The last one has only the exit code.</summary>
public sealed record OutputChunk(byte[]? Output = null, byte[]? Error = null, int? ExitCode = null);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(CommandRequest))]
[JsonSerializable(typeof(OutputChunk))]
[JsonSerializable(typeof(AccessReviewObject))]
[JsonSerializable(typeof(ApiServiceObject))]
public sealed partial class HistoryApiJson : JsonSerializerContext;
