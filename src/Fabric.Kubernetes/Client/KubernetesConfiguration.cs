using System.Diagnostics.CodeAnalysis;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using k8s;
using k8s.Exceptions;
using k8s.KubeConfigModels;
using YamlDotNet.Core;
using YamlDotNet.RepresentationModel;
using YamlDotNet.Serialization;
using YamlDotNet.Serialization.NamingConventions;

namespace Fabric.Kubernetes;

/// <summary>Reads the server's address, its CA and the credentials from where a place says, anew each time.</summary>
internal static class KubernetesConfiguration
{
    /// <summary>Where the kubelet puts a pod's service account.</summary>
    private const string ServiceAccount = "/var/run/secrets/kubernetes.io/serviceaccount";

    /// <summary>The keys of a kubeconfig that name files. A token's file is left out, because it is read again by itself.</summary>
    private static readonly string[] Files = ["certificate-authority", "client-certificate", "client-key"];

    private static readonly string[] FilesInPod =
        [Path.Combine(ServiceAccount, "ca.crt"), Path.Combine(ApiServerAddress.Folder, "host"), Path.Combine(ApiServerAddress.Folder, "port")];

    /// <exception cref="KubernetesException">Nothing usable is there; says what was looked for.</exception>
    public static KubernetesClientConfiguration Read(KubernetesPlace place, TimeProvider time)
    {
        try
        {
            return place.Kubeconfig is { } file ? FromFile(file, place.Context, time) : InCluster(ServiceAccount, time);
        }
        catch (Exception e) when (e is KubeConfigException or YamlException or IOException or UnauthorizedAccessException
            or CryptographicException or FormatException)
        {
            throw Unusable(place, e);
        }
    }

    /// <summary>Changes whenever one of the files does that the configuration consists of.</summary>
    /// <exception cref="KubernetesException">It can't be read.</exception>
    public static string Digest(KubernetesPlace place)
    {
        try
        {
            using var all = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
            foreach (var file in place.Kubeconfig is { } kubeconfig ? [kubeconfig, .. NamedIn(kubeconfig)] : FilesInPod)
                all.AppendData(SHA256.HashData(File.Exists(file) ? File.ReadAllBytes(file) : []));
            return Convert.ToHexString(all.GetHashAndReset());
        }
        catch (Exception e) when (e is FormatException or IOException or UnauthorizedAccessException)
        {
            throw Unusable(place, e);
        }
    }

    private static KubernetesException Unusable(KubernetesPlace place, Exception e) => new("open the Kubernetes API", ApiFault.Unreachable,
        $"{place.Kubeconfig ?? ServiceAccount} gives no access to it: {e.Message}", isSurelyUndone: true, null, e);

    private static IEnumerable<string> NamedIn(string kubeconfig) => !File.Exists(kubeconfig) ? [] : Load(kubeconfig)
        .SelectMany(document => document.AllNodes).OfType<YamlMappingNode>()
        .SelectMany(node => Files.Select(key => Text(node, key)).OfType<string>())
        .Select(file => Beside(kubeconfig, file)).Distinct().Order(StringComparer.Ordinal);

    private static IList<YamlDocument> Load(string kubeconfig) => YamlInput.Load(YamlInput.ReadFile(kubeconfig));

    /// <summary>A kubeconfig names files by absolute paths, or by such as begin in its own folder.</summary>
    private static string Beside(string kubeconfig, string file) => Path.Combine(Path.GetDirectoryName(Path.GetFullPath(kubeconfig))!, file);

    private static KubernetesClientConfiguration FromFile(string file, string? context, TimeProvider time)
    {
        if (!File.Exists(file))
            throw new FileNotFoundException("there is no such kubeconfig file");
        var config = ReadKubeconfig(file);
        // The package's model lacks tokenFile. If there is one, it takes precedence over the token, as in client-go.
        if (TokenFileOf(file, context ?? config.CurrentContext) is not { } named)
            return KubernetesClientConfiguration.BuildConfigFromConfigObject(config, context);
        // The package refuses a user without credentials that it knows. This token is never sent, because the provider takes precedence.
        config.Users.First(u => u.Name == named.User).UserCredentials.Token ??= "in tokenFile";
        var read = KubernetesClientConfiguration.BuildConfigFromConfigObject(config, context);
        read.TokenProvider = new TokenFile(Beside(file, named.TokenFile), time);
        return read;
    }

    /// <summary>The package's own reader inspects all its API types first, in a way that native code does not support.</summary>
    [UnconditionalSuppressMessage("AOT", "IL3050", Justification = "The agent's Native/roots.xml keeps the types of a kubeconfig.")]
    private static K8SConfiguration ReadKubeconfig(string file)
    {
        var text = YamlInput.ReadFile(file);
        // The deserializer has no limits.
        YamlInput.Load(text);
        var config = new DeserializerBuilder().WithNamingConvention(CamelCaseNamingConvention.Instance).IgnoreUnmatchedProperties().Build()
            .Deserialize<K8SConfiguration?>(new MergingParser(new Parser(new StringReader(text)))) ?? throw new FormatException("it is empty");
        config.FileName = Path.GetFullPath(file);
        return config;
    }

    private static KubernetesClientConfiguration InCluster(string folder, TimeProvider time)
    {
        if (ApiServerAddress.Read() is not { } address)
        {
            throw new FileNotFoundException(
                "no kubeconfig was named, and KUBERNETES_SERVICE_HOST and KUBERNETES_SERVICE_PORT are not set, as they are in a pod");
        }
        var token = Path.Combine(folder, "token");
        if (!File.Exists(token))
            throw new FileNotFoundException("it holds no token: does the pod have automountServiceAccountToken: false?");
        var authorities = new X509Certificate2Collection();
        authorities.ImportFromPemFile(Path.Combine(folder, "ca.crt"));
        var ns = Path.Combine(folder, "namespace");
        return new KubernetesClientConfiguration
        {
            Host = address.Url,
            SslCaCerts = authorities,
            TokenProvider = new TokenFile(token, time),
            Namespace = File.Exists(ns) ? File.ReadAllText(ns).Trim() : null,
        };
    }

    private static (string User, string TokenFile)? TokenFileOf(string file, string? context)
    {
        if (Load(file) is not [{ RootNode: YamlMappingNode root }, ..])
            return null;
        return context is not null && Named(root, "contexts", "context", context) is { } found && Text(found, "user") is { } user
            && Named(root, "users", "user", user) is { } credentials && Text(credentials, "tokenFile") is { } tokenFile
            ? (user, tokenFile) : null;
    }

    private static YamlMappingNode? Named(YamlMappingNode root, string list, string content, string name) =>
        root.Children.TryGetValue(list, out var all) && all is YamlSequenceNode entries
            ? entries.OfType<YamlMappingNode>().FirstOrDefault(e => Text(e, "name") == name) is { } entry
                && entry.Children.TryGetValue(content, out var inner) ? inner as YamlMappingNode : null
            : null;

    private static string? Text(YamlMappingNode node, string key) =>
        node.Children.TryGetValue(key, out var value) && value is YamlScalarNode { Value: { Length: > 0 } text } ? text : null;
}
