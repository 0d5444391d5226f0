using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using Fabric.Actors;
using Fabric.Kubernetes;

namespace Fabric.Remoting;

/// <summary>Stores the CA in a Secret when the cluster store is Kubernetes, because read access to Leases is granted more widely.</summary>
/// <remarks>
/// The install manifest creates the Secret empty, so agents need access to this Secret only. RBAC can't restrict <c>create</c> to a resource name.
/// </remarks>
public sealed class AuthoritySecret(IKubernetesApi api, string ns) : ISharedRecord
{
    public const string Name = "fabric-remoting";

    private const string Key = "authority";

    public async ValueTask<SharedValue?> ReadAsync(CancellationToken cancellationToken) =>
        await GetSecretAsync(cancellationToken) is { Data: { } data } secret && data.TryGetValue(Key, out var value)
            ? new SharedValue(Version(secret), value)
            : null;

    public async ValueTask<bool> TryWriteAsync(ReadOnlyMemory<byte> value, long expectedVersion, CancellationToken cancellationToken)
    {
        if (expectedVersion == 0)
        {
            // The empty Secret already exists, so the first write must use its resource version.
            var empty = await GetSecretAsync(cancellationToken);
            if (empty.Data?.ContainsKey(Key) == true)
                return false;
            expectedVersion = Version(empty);
        }
        var change = new SecretObject(
            new ObjectMeta(ResourceVersion: expectedVersion.ToString(CultureInfo.InvariantCulture)),
            ImmutableSortedDictionary.Create<string, byte[]>(StringComparer.Ordinal).Add(Key, value.ToArray()));
        try
        {
            var patch = new ApiPatch.Merge(JsonSerializer.SerializeToUtf8Bytes(change, SecretObject.Resource.Json));
            await api.PatchAsync(SecretObject.Resource, ns, Name, patch, null, cancellationToken);
            return true;
        }
        catch (KubernetesException e) when (e.Fault == ApiFault.Conflict)
        {
            return false;
        }
        catch (KubernetesException e)
        {
            // Admission control runs before the version check, so an agent that lost the race to create the CA may get a denial, not a conflict.
            // A write whose answer was lost has changed the version as well.
            if (Version(await GetSecretAsync(cancellationToken)) != expectedVersion)
                return false;
            throw ToJournalException("write", e);
        }
    }

    private async Task<SecretObject> GetSecretAsync(CancellationToken cancellationToken)
    {
        try
        {
            return await api.GetAsync(SecretObject.Resource, ns, Name, cancellationToken);
        }
        catch (KubernetesException e)
        {
            throw ToJournalException("read", e);
        }
    }

    private JournalException ToJournalException(string operation, KubernetesException e) => new(
        $"{operation} secret {ns}/{Name}", e.Fault is ApiFault.NotFound or ApiFault.Forbidden
            ? $"{e.Message}; apply the manifest of this version, which creates the Secret and its RBAC rule"
            : e.Message,
        isTransient: true, e);

    private static long Version(SecretObject secret) => long.Parse(secret.Metadata.ResourceVersion!, CultureInfo.InvariantCulture);
}
