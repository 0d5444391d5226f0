using System.Collections.Immutable;
using System.Text.Json;
using Fabric.CommandLine;

namespace Fabric.WhatIf;

/// <summary>The objects in the files of <c>fabric policy test</c>.</summary>
/// <param name="Objects">Those of the evaluated kinds, pruned.</param>
/// <param name="SkippedObjects">The names of the others. They are not sent, because they may be Secrets.</param>
internal sealed record PolicyTestInput(ImmutableArray<JsonElement> Objects, ImmutableArray<string> SkippedObjects)
{
    /// <param name="names">Files or folders; - is standard input.</param>
    /// <param name="ns">The namespace of objects that specify none.</param>
    /// <exception cref="CommandException">A file can't be read or is invalid, or none has a policy.</exception>
    public static async Task<PolicyTestInput> ReadAsync(IReadOnlyCollection<string> names, string ns, CancellationToken cancellationToken)
    {
        var manifests = (await new Manifests(ns, validates: true).AddFilesAsync("-f", names, cancellationToken)).Build();
        if (names.Count > 0 && !manifests.Any(manifest => manifest.Kind?.Role == KindRole.Policy))
        {
            throw new CommandException(ExitCode.Usage, $"there is no policy in {string.Join(", ", names)}"
                + (manifests.IsEmpty ? "" : $", only {string.Join(", ", manifests.Select(NameOf))}")
                + $": write a NetworkPolicy, ClusterNetworkPolicy, MultiNetworkPolicy, TrafficPolicy or ClusterTrafficPolicy"
                + $"{(manifests.IsEmpty ? "" : ", or use fabric what-if")}");
        }
        return new PolicyTestInput([.. manifests.Where(m => m.Kind is not null).Select(m => ObjectPruner.Prune(m.Kind!, m.Json))],
            [.. manifests.Where(manifest => manifest.Kind is null).Select(NameOf)]);
    }

    /// <summary>All objects as one List.</summary>
    public byte[] ToJson()
    {
        using var list = new MemoryStream();
        using (var writer = new Utf8JsonWriter(list))
        {
            writer.WriteStartObject();
            writer.WriteString("apiVersion", "v1");
            writer.WriteString("kind", "List");
            writer.WriteStartArray("items");
            foreach (var item in Objects)
                item.WriteTo(writer);
            writer.WriteEndArray();
            writer.WriteEndObject();
        }
        return list.ToArray();
    }

    private static string NameOf(ManifestObject manifest) => $"{manifest.Id with { Namespace = null }}";
}
