namespace Fabric.Kubernetes;

/// <summary>Finds the version in which a cluster serves a custom resource.</summary>
public static class ServedVersions
{
    /// <summary>Calls <paramref name="request"/> with each version that Fabric reads, until the API server has one.</summary>
    /// <exception cref="KubernetesException">With <see cref="ApiFault.NotFound"/>: it has none of them, or not the object.</exception>
    public static async Task InServedVersionAsync<T>(this ResourceKind<T> kind, Func<ResourceKind<T>, Task> request)
        where T : class, IApiObject
    {
        foreach (var version in kind.Versions)
        {
            try
            {
                await request(version == kind.Version ? kind : kind with { Version = version });
                return;
            }
            catch (KubernetesException e) when (e.Fault == ApiFault.NotFound && version != kind.Versions[^1])
            {
                // The next version is tried.
            }
        }
    }

    /// <summary>The query for a kind's CustomResourceDefinition.</summary>
    public static ObjectQuery DefinitionQuery(ResourceKind kind) => new(FieldSelector: $"metadata.name={kind}");

    /// <summary>The error for a kind that is installed, but served only in versions that Fabric can't read; null otherwise.</summary>
    public static KubernetesException? FindUnsupported(ResourceKind kind, IEnumerable<CustomResourceDefinitionObject> definitions)
    {
        var served = definitions.SelectMany(definition => definition.ServedVersions).ToList();
        if (served.Count == 0 || served.Exists(kind.Versions.Contains))
            return null;
        return new KubernetesException($"LIST {kind}", ApiFault.UnsupportedVersion,
            $"{kind.Kind} is served only as {string.Join(", ", served)}, and this release reads {string.Join(" and ", kind.Versions)}: "
            + "upgrade Fabric, or serve one of these again", hadNoEffect: true);
    }
}
