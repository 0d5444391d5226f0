using System.Text.Json;
using Fabric.Kubernetes;

namespace Fabric.CommandLine.Sources;

/// <summary>Reads objects through kubectl, so that all of kubectl's authentication methods work.</summary>
internal sealed class KubectlReader(Kubectl kubectl) : IKubernetesReader
{
    public async Task<T> GetAsync<T>(ResourceKind<T> kind, string? ns, string name, CancellationToken cancellationToken)
        where T : class, IApiObject => (await ReadAsync(kind.Path(ns, name), cancellationToken)).Deserialize(kind.Json)!;

    public async Task<ObjectPage<T>> ListAsync<T>(
        ResourceKind<T> kind, ObjectQuery query, int limit, string? continueFrom, string? resourceVersion, CancellationToken cancellationToken)
        where T : class, IApiObject
    {
        (string Name, string? Value)[] parameters =
        [
            ("labelSelector", query.LabelSelector), ("fieldSelector", query.FieldSelector), ("limit", limit > 0 ? $"{limit}" : null),
            ("continue", continueFrom), ("resourceVersion", resourceVersion),
        ];
        var queryString = string.Join('&', parameters.Where(p => p.Value is not null).Select(p => $"{p.Name}={Uri.EscapeDataString(p.Value!)}"));
        var list = await ReadAsync($"{kind.Path(query.Namespace)}?{queryString}", cancellationToken);
        var metadata = list.GetProperty("metadata");
        // The last page of a custom resource has an empty token, and that of a built-in kind has none.
        var next = metadata.TextAt("continue") is { Length: > 0 } token ? token : null;
        return new ObjectPage<T>([.. list.GetProperty("items").EnumerateArray().Select(item => item.Deserialize(kind.Json)!)],
            metadata.GetProperty("resourceVersion").GetString()!, next);
    }

    /// <exception cref="KubernetesException">With <see cref="ApiFault.NotFound"/>.</exception>
    /// <exception cref="CommandException">Any other failure.</exception>
    public async Task<JsonElement> ReadAsync(string path, CancellationToken cancellationToken) =>
        await kubectl.TryRunAsync(["get", "--raw", path], cancellationToken) switch
        {
            (0, var json, _) => JsonElement.Parse(json),
            (_, _, var error) when error.Contains("(NotFound)", StringComparison.Ordinal) =>
                throw new KubernetesException($"GET {path}", ApiFault.NotFound, error, hadNoEffect: true),
            (_, _, var error) => throw new CommandException(ExitCode.Unreachable, error),
        };
}
