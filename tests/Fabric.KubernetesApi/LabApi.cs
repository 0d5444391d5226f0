using System.Globalization;
using System.Net;
using Fabric.Kubernetes;
using Fabric.Lab;

namespace Fabric.KubernetesApi;

/// <summary>A Kubernetes API for a lab: kube-apiserver with etcd where KUBEBUILDER_ASSETS names them, else the server that stands in for it.</summary>
public sealed class LabApi : IDisposable
{
    /// <summary>The stand-in's word for whoever is not to lose it.</summary>
    private const string StandingToken = "lab";

    private readonly LabKubernetes? _real;
    private readonly ApiServer? _standIn;
    private readonly Fabric.Kubernetes.KubernetesApi _admin;
    private readonly DirectoryInfo _folder;
    private readonly string _alsoAt;
    private readonly HashSet<string> _issued = [StandingToken];
    private int _tokens;

    private LabApi(LabKubernetes? real, ApiServer? standIn, string alsoAt, string definitions)
    {
        (_real, _standIn, _alsoAt) = (real, standIn, alsoAt);
        _folder = Directory.CreateTempSubdirectory("fab-t-api-");
        standIn?.SetTokens(_issued);
        AdminKubeconfig = real?.AdminKubeconfig ?? Write("admin", standIn!.Url, StandingCredentials);
        _admin = Fabric.Kubernetes.KubernetesApi.Open(new KubernetesTarget(Kubeconfig: AdminKubeconfig), TimeProvider.System);
        Apply(string.Join("\n---\n", [
            .. Directory.GetFiles(definitions, "*.yaml").Select(File.ReadAllText),
            "apiVersion: v1\nkind: Namespace\nmetadata: {name: fabric-system}",
            "apiVersion: v1\nkind: Secret\nmetadata: {name: fabric-remoting, namespace: fabric-system}",
        ]));
        // On a busy machine, the first TLS handshake can exceed the client's timeout. Agents retry; a test's own calls do not.
        if (real is not null)
            LabWait.Until(AnswersAdmin, "the API server answers", real.StartWithin);
    }

    public int Port => Endpoint.Port;

    /// <inheritdoc cref="LabKubernetes.Endpoint"/>
    public IPEndPoint Endpoint => _real?.Endpoint ?? new IPEndPoint(IPAddress.Loopback, new Uri(_standIn!.Url).Port);

    /// <summary>The API as an administrator has it.</summary>
    public IKubernetesApi Admin => _admin;

    public string AdminKubeconfig { get; }

    /// <summary>Whether it is kube-apiserver.</summary>
    public bool IsReal => _real is not null;

    /// <summary>Null unless it is kube-apiserver.</summary>
    public LabKubernetes? Real => _real;

    /// <summary>Starts it with Fabric's kinds and namespace.</summary>
    /// <param name="alsoAt">An address at which a <see cref="LabRelay"/> leads to it.</param>
    /// <param name="definitions">The folder of the kinds' definitions.</param>
    /// <param name="serviceCidrs">The real one takes no other ClusterIPs.</param>
    public static LabApi Start(string alsoAt, string definitions, string? serviceCidrs = null) => LabKubernetes.Missing is null
        ? new LabApi(LabKubernetes.Start(alsoAt, serviceCidrs), null, alsoAt, definitions) : StartStandIn(alsoAt, definitions);

    /// <summary>The server that stands in, also where the real one is installed. It takes thousands of objects in seconds.</summary>
    public static LabApi StartStandIn(string alsoAt, string definitions)
    {
        var state = ApiState.Start(TimeProvider.System, () => Guid.NewGuid().ToString());
        var server = Wait(ApiServer.StartAsync(
            state, new ApiServerOptions(NeedsCredentials: true, AlsoAt: IPAddress.Parse(alsoAt)), TimeProvider.System));
        return new LabApi(null, server, alsoAt, definitions);
    }

    /// <summary>The path of a kubeconfig of a user who may do everything, with which the server is reached through the relay.</summary>
    public string KubeconfigFor(string user) => _real?.KubeconfigFor(user, "system:masters")
        ?? Write(user, Url, StandingCredentials);

    /// <summary>The same with a token that is read from a file, as a pod's service account has it.</summary>
    public string KubeconfigFor(string user, string tokenFile)
    {
        var credentials = $$"""{"tokenFile": "{{tokenFile}}"}""";
        return _real?.WriteKubeconfig(user, credentials) ?? Write(user, Url, credentials);
    }

    /// <inheritdoc cref="LabKubernetes.AgentKubeconfig"/>
    /// <remarks>The in-memory server has neither RBAC nor admission policies, so there the agents may do everything.</remarks>
    public string AgentKubeconfig(string node) => _real?.AgentKubeconfig(node) ?? KubeconfigFor($"agent-{node}");

    /// <summary>A bearer token with which everything may be done until it is revoked.</summary>
    public string IssueToken()
    {
        var name = string.Create(CultureInfo.InvariantCulture, $"token-{++_tokens}");
        if (_real is not null)
            return _real.IssueToken(name);
        _issued.Add(name);
        _standIn!.SetTokens(_issued);
        return name;
    }

    /// <summary>Makes all tokens invalid that were issued. kube-apiserver may take them for ten seconds more.</summary>
    public void RevokeTokens()
    {
        _real?.RevokeTokens();
        _issued.IntersectWith([StandingToken]);
        _standIn?.SetTokens(_issued);
    }

    /// <summary>All versions but the newest are forgotten: whoever watches from an earlier one is answered with 410.</summary>
    public void Forget()
    {
        _real?.Forget();
        _standIn?.State.Compact(_standIn.State.Revision);
        _standIn?.State.CloseWatches();
    }

    /// <summary>Makes or changes the objects of a manifest. New ones get the status that it names.</summary>
    public void Apply(string manifest)
    {
        if (_real is null)
        {
            _standIn!.State.LoadText(manifest);
            return;
        }
        // Both servers get the same objects. In YAML, kubectl would take a namespace named y for "true".
        var objects = Manifest.Read(manifest).ToList();
        _real.Apply(string.Join('\n', objects.Select(o => o.ToJsonString())));
        foreach (var made in objects.Where(o => o["status"] is not null))
        {
            _real.Kubectl("patch", $"{made["kind"]}", Meta.Name(made), $"--namespace={Meta.Text(made, "namespace")}", "--subresource=status", "--type=merge",
                $$"""--patch={"status": {{made["status"]!.ToJsonString()}}}""");
        }
    }

    /// <summary>Deletes a cluster-scoped object of Fabric's API group.</summary>
    public void Delete(string plural, string name)
    {
        _real?.Kubectl("delete", $"{plural}.fabric.cni.dev", name, "--wait=false", "--ignore-not-found");
        _standIn?.State.Delete(_standIn.State.Find("fabric.cni.dev", "v1alpha1", plural)!, null, name, DeleteOptions.None);
    }

    /// <summary>The server ends and is there again a while later, with all that it had stored and nothing of its past.</summary>
    public void Restart(Action meanwhile)
    {
        if (_real is not null)
        {
            _real.Kill();
            meanwhile();
            _real.Restart();
            return;
        }
        _standIn!.State.Compact(_standIn.State.Revision);
        Wait(StopAsync());
        meanwhile();
        Wait(ListenAsync());

        async Task<bool> StopAsync()
        {
            await _standIn.StopListeningAsync();
            return true;
        }

        async Task<bool> ListenAsync()
        {
            await _standIn.ListenAsync();
            return true;
        }
    }

    public void Dispose()
    {
        _admin.Dispose();
        _real?.Dispose();
        if (_standIn is not null)
            _standIn.DisposeAsync().AsTask().GetAwaiter().GetResult();
        _folder.Delete(recursive: true);
    }

    private string Url => string.Create(CultureInfo.InvariantCulture, $"http://{_alsoAt}:{Port}");

    private static string StandingCredentials => $$"""{"token": "{{StandingToken}}"}""";

    private bool AnswersAdmin()
    {
        try
        {
            Wait(Task.Run(() => _admin.ListAsync(NodeObject.Resource, ObjectQuery.All, 0, null, null, default)));
            return true;
        }
        catch (KubernetesException e) when (e.Fault == ApiFault.Unreachable)
        {
            return false;
        }
    }

    private string Write(string user, string url, string credentials)
    {
        var path = Path.Combine(_folder.FullName, $"{user}.kubeconfig");
        File.WriteAllText(path, $$$"""
            {"apiVersion": "v1", "kind": "Config", "current-context": "lab",
             "clusters": [{"name": "lab", "cluster": {"server": "{{{url}}}"}}], "users": [{"name": "{{{user}}}", "user": {{{credentials}}}}],
             "contexts": [{"name": "lab", "context": {"cluster": "lab", "user": "{{{user}}}"}}]}
            """);
        return path;
    }

    private static T Wait<T>(Task<T> task) => Task.Run(() => task).GetAwaiter().GetResult();
}
