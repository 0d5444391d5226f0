using System.Diagnostics.CodeAnalysis;
using System.Text.RegularExpressions;
using Fabric.Actors;
using Fabric.Kubernetes;

namespace Fabric.Cluster;

/// <summary>
/// Where the cluster's store is, as <c>--cluster-store</c> names it: <c>sqlite:PATH</c>, <c>etcd://HOST:PORT,…?…</c> or
/// <c>kubernetes:?…</c>.
/// </summary>
/// <remarks>Its string form hides the password, and is safe to log.</remarks>
public abstract partial record ClusterStoreUri
{
    private const string SupportedForms = "sqlite:PATH, etcd://HOST:PORT[,HOST:PORT…] or kubernetes:[?namespace=NAME&kubeconfig=PATH&context=NAME]";

    private ClusterStoreUri()
    {
    }

    /// <exception cref="FormatException">The URI is invalid. The message says why, and how to correct it.</exception>
    public static ClusterStoreUri Parse(string text) =>
        TryParse(text, out var uri, out var fault) ? uri : throw new FormatException(fault);

    public static bool TryParse(string text, [NotNullWhen(true)] out ClusterStoreUri? uri, [NotNullWhen(false)] out string? fault)
    {
        ArgumentNullException.ThrowIfNull(text);
        uri = null;
        var colon = text.IndexOf(':');
        var (scheme, rest) = colon <= 0 ? ("", text) : (text[..colon], text[(colon + 1)..]);
        switch (scheme)
        {
            case "sqlite":
                fault = Sqlite.Validate(rest);
                uri = fault is null ? new Sqlite(rest) : null;
                break;
            case "etcd":
                uri = EtcdUriParser.TryParse(rest, out var options, out fault) ? new Etcd(options) : null;
                break;
            case "kubernetes":
                uri = KubernetesUriParser.TryParse(rest, out var target, out fault) ? new Kubernetes(target) : null;
                break;
            case "":
                fault = $"it has no scheme: write {SupportedForms}";
                break;
            case "http" or "https":
                fault = $"this version has no {scheme} store; it knows {SupportedForms}";
                break;
            default:
                fault = $"scheme '{scheme}' is not known; write {SupportedForms}";
                break;
        }
        if (uri is null)
            fault = $"cluster store '{HidePassword(text)}': {fault}";
        return uri is not null;
    }

    /// <summary>Masks the password in a URI, which need not be valid.</summary>
    public static string HidePassword(string text) => Password().Replace(text, "***");

    /// <summary>Opens the store for the named cluster.</summary>
    /// <param name="loop">The event loop for the store's work; null for the store's default.</param>
    /// <exception cref="JournalException">It can't be opened.</exception>
    public abstract IClusterStore Open(string cluster, TimeProvider time, EventLoop? loop = null);

    // The password in user=NAME:PASSWORD, and in the rejected forms password=PASSWORD and //NAME:PASSWORD@HOST.
    [GeneratedRegex("(?<=[?&](user=[^:&]*(:|%3[Aa])|password=))[^&]*|(?<=://[^:?]*:)[^?]*(?=@)")]
    private static partial Regex Password();

    /// <param name="Path">Absolute.</param>
    public sealed record Sqlite(string Path) : ClusterStoreUri
    {
        public override IClusterStore Open(string cluster, TimeProvider time, EventLoop? loop = null) =>
            SqliteClusterStore.Open(Path, cluster, time, loop);

        public override string ToString() => $"sqlite:{Path}";

        internal static string? Validate(string path)
        {
            if (path.Length == 0)
                return "it names no file: write sqlite:PATH";
            if (!path.StartsWith('/'))
                return "the path must be absolute, as in sqlite:/var/lib/fabric/cluster.db";
            return path.StartsWith("//", StringComparison.Ordinal)
                ? $"write the path right after the colon, as in sqlite:/{path.TrimStart('/')}"
                : path.EndsWith('/') ? "it names a directory, not a file" : null;
        }
    }

    public sealed record Etcd(EtcdOptions Options) : ClusterStoreUri
    {
        public override IClusterStore Open(string cluster, TimeProvider time, EventLoop? loop = null) =>
            EtcdClusterStore.Open(Options, cluster, time, loop);

        public override string ToString() => Options.ToString();
    }

    public sealed record Kubernetes(KubernetesTarget Target) : ClusterStoreUri
    {
        public override IClusterStore Open(string cluster, TimeProvider time, EventLoop? loop = null)
        {
            try
            {
                var api = KubernetesApi.Open(Target, time);
                return Open(api, cluster, time, loop, api);
            }
            catch (KubernetesException e)
            {
                throw new JournalException($"open {this}", e.Message, isTransient: true, e);
            }
        }

        /// <summary>Opens the store on an existing API client.</summary>
        /// <param name="owned">Disposed with the store.</param>
        public IClusterStore Open(
            IKubernetesApi api, string cluster, TimeProvider time, EventLoop? loop = null, IAsyncDisposable? owned = null) =>
            KubernetesClusterStore.Open(api, Target.Namespace, cluster, time, loop, owned);

        public override string ToString() => Target.ToString();
    }
}
