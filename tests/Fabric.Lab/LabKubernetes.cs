using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Security.Cryptography;
using System.Text.Json;

namespace Fabric.Lab;

/// <summary>
/// A kube-apiserver with an etcd of its own, from the folder that KUBEBUILDER_ASSETS names; on request with controllers and scheduler.
/// Ended by <see cref="Dispose"/> and at the latest when this process exits.
/// </summary>
public sealed partial class LabKubernetes : IDisposable
{
    private readonly LabAuthority _authority;
    private readonly IDisposable _cleanup;
    private readonly string _serviceCidrs;
    private readonly string _adminToken = AdminToken;
    private readonly ReservedPort[] _ports = [new(), new(), new()];
    private readonly LabRemoteControl? _remote;
    private readonly int _etcdPort;
    private readonly int _etcdPeerPort;
    private Process? _etcd;
    private Process? _server;

    private LabKubernetes(string? alsoAt, string? serviceCidrs, bool hasControllers)
    {
        _serviceCidrs = serviceCidrs ?? "10.96.0.0/16";
        _hasControllers = hasControllers;
        // The admin of a cluster with kubelets can run anything as root, so other users of the machine must not know the token.
        if (hasControllers)
            _adminToken = RandomNumberGenerator.GetHexString(48);
        Folder = Path.Combine(Path.GetTempPath(), LabCleanup.UniqueName("kubernetes"));
        Directory.CreateDirectory(Folder);
        _auditLog = Path.Combine(Folder, "agents-audit.log");
        _cleanup = LabCleanup.Register(Remove);
        (Port, _etcdPort, _etcdPeerPort) = (_ports[0].Number, _ports[1].Number, _ports[2].Number);
        _authority = new LabAuthority(Folder);
        string[] addresses = ["127.0.0.1", ServiceAddress, .. alsoAt is null ? Array.Empty<string>() : [alsoAt]];
        _authority.Issue("server", null, [.. addresses.Select(IPAddress.Parse)]);
        new LabAuthority(Directory.CreateDirectory(FrontProxyFolder).FullName).Issue("front-proxy-client");
        File.WriteAllText(Path.Combine(Folder, "tokens.csv"), $"{_adminToken},root,1,system:masters\n{NobodyToken},nobody,2\n");
        using var key = RSA.Create(2048);
        File.WriteAllText(ServiceAccountKey, key.ExportPkcs8PrivateKeyPem());
        Url = string.Create(CultureInfo.InvariantCulture, $"https://{alsoAt ?? "127.0.0.1"}:{Port}");
        AdminKubeconfig = KubeconfigFor("admin", "system:masters", isLocal: true);
    }

    /// <summary>A client of one that runs outside this guest.</summary>
    private LabKubernetes(LabRemoteControl remote, string folder, Uri url)
    {
        (Port, Url, _serviceCidrs, _remote) = (url.Port, url.GetLeftPart(UriPartial.Authority), "", remote);
        Folder = Directory.CreateDirectory(Path.Combine(Path.GetTempPath(), LabCleanup.UniqueName("kubernetes"))).FullName;
        _cleanup = LabCleanup.Register(Remove);
        _auditLog = Path.Combine(folder, "agents-audit.log");
        foreach (var file in Directory.GetFiles(folder, "ca.*"))
            File.Copy(file, Path.Combine(Folder, Path.GetFileName(file)));
        _authority = new LabAuthority(Folder);
        AdminKubeconfig = KubeconfigFor("admin", "system:masters");
    }

    /// <summary>The reason to skip a test that needs it, or null.</summary>
    public static string? Missing { get; } = Environment.GetEnvironmentVariable("KUBEBUILDER_ASSETS") is not { Length: > 0 } folder
        ? "KUBEBUILDER_ASSETS is not set (a folder with kube-apiserver and etcd)"
        : !File.Exists(Path.Combine(folder, "kube-apiserver")) || !File.Exists(Path.Combine(folder, "etcd"))
            ? $"KUBEBUILDER_ASSETS={folder} lacks kube-apiserver or etcd"
            : null;

    /// <summary>A bearer token of a user who may do everything, in a cluster without controllers.</summary>
    public const string AdminToken = "lab-admin";

    /// <summary>A bearer token of user <c>nobody</c>, who may do nothing.</summary>
    public const string NobodyToken = "lab-nobody";

    public string Folder { get; }

    public int Port { get; }

    /// <summary>Where this process reaches it: on loopback, unless it runs outside this guest.</summary>
    public IPEndPoint Endpoint => new(IPAddress.Parse(new Uri(Local).Host), Port);

    /// <summary>Where users find it who are not on this machine.</summary>
    public string Url { get; }

    public string CaFile => _authority.CaFile;

    /// <summary>The path of a kubeconfig for a user who may do everything.</summary>
    public string AdminKubeconfig { get; }

    /// <summary>Further arguments of the API server, from its next <see cref="Restart"/> on.</summary>
    public IReadOnlyList<string> Arguments { get; set; } = [];

    /// <summary>How long a start may take. Beside other labs on two cores, it can take over a minute.</summary>
    public TimeSpan StartWithin { get; set; } = TimeSpan.FromMinutes(3);

    /// <summary>Where its etcd takes clients.</summary>
    public string EtcdUrl => string.Create(CultureInfo.InvariantCulture, $"http://127.0.0.1:{_etcdPort}");

    private string Local => _remote is not null ? Url : string.Create(CultureInfo.InvariantCulture, $"https://127.0.0.1:{Port}");

    private string FrontProxyFolder => Path.Combine(Folder, "front-proxy");

    private string EtcdData => Path.Combine(Folder, "etcd-data");

    private string BackupFile => Path.Combine(Folder, "backup.db");

    private string ServiceAccountKey => Path.Combine(Folder, "service-account.key");

    /// <summary>The folder with Kubernetes' programs.</summary>
    public static string Assets => Environment.GetEnvironmentVariable("KUBEBUILDER_ASSETS")!;

    /// <summary>Starts it on loopback at ports that are free, or outside this guest if a server there offers that. It is ready when this returns.</summary>
    /// <param name="alsoAt">An address at which a <see cref="LabRelay"/> leads to it.</param>
    /// <param name="serviceCidrs">As the agents' <c>--service-cidr</c>.</param>
    public static LabKubernetes Start(string? alsoAt = null, string? serviceCidrs = null) =>
        StartOutsideOfGuest(alsoAt, serviceCidrs, podCidrs: null) ?? Start(alsoAt, serviceCidrs, hasControllers: false);

    /// <param name="podCidrs">Null: without controllers.</param>
    /// <returns>Null without a <see cref="LabRemoteControl.Server"/>.</returns>
    private static LabKubernetes? StartOutsideOfGuest(string? at, string? serviceCidrs, string? podCidrs, params string[] arguments)
    {
        if (LabRemoteControl.Server is not { } server)
            return null;
        var remote = new LabRemoteControl(server);
        var started = remote.Call(nameof(Start), [at ?? $"{server.Address}", serviceCidrs, podCidrs, .. arguments]);
        return new LabKubernetes(remote, started.Folder!, new Uri(started.Url!));
    }

    private static LabKubernetes Start(string? alsoAt, string? serviceCidrs, bool hasControllers, params string[] arguments)
    {
        var made = new LabKubernetes(alsoAt, serviceCidrs, hasControllers) { Arguments = arguments };
        try
        {
            made._etcd = made.LaunchEtcd();
            made._server = made.LaunchServer();
            made.AwaitReady();
            return made;
        }
        catch (LabException)
        {
            made.Dispose();
            throw;
        }
    }

    /// <summary>The path of a kubeconfig for a user with a client certificate.</summary>
    /// <param name="isLocal">Whether the user is on this machine, where the API server is on loopback; else it is at <see cref="Url"/>.</param>
    public string KubeconfigFor(string user, string? group = null, bool isLocal = false)
    {
        var (certificate, key) = _authority.Issue(user, group);
        return WriteKubeconfig(user, $"{{\"client-certificate\": \"{certificate}\", \"client-key\": \"{key}\"}}", isLocal: isLocal);
    }

    /// <summary>The path of a kubeconfig with credentials of any kind.</summary>
    /// <param name="credentials">The user's part, as JSON.</param>
    public string WriteKubeconfig(string name, string credentials, string? caFile = null, bool isLocal = false)
    {
        var path = Path.Combine(Folder, $"{name}.kubeconfig");
        File.WriteAllText(path, $$$"""
            {"apiVersion": "v1", "kind": "Config", "current-context": "lab",
             "clusters": [{"name": "lab", "cluster": {"server": "{{{(isLocal ? Local : Url)}}}", "certificate-authority": "{{{caFile ?? CaFile}}}"}}],
             "users": [{"name": "{{{name}}}", "user": {{{credentials}}}}],
             "contexts": [{"name": "lab", "context": {"cluster": "lab", "user": "{{{name}}}"}}]}
            """);
        return path;
    }

    /// <summary>SIGKILLs the API server; its etcd keeps what it has.</summary>
    public void Kill()
    {
        if (!IsForwarded(nameof(Kill)))
            End(ref _server);
    }

    /// <summary>Starts the API server again after <see cref="Kill"/>; it is ready when this returns.</summary>
    public void Restart()
    {
        if (IsForwarded(nameof(Restart)))
            return;
        _server = LaunchServer();
        AwaitReady();
    }

    /// <summary>Applies a manifest and waits until its CRDs, if it has any, are served.</summary>
    public void Apply(string manifest)
    {
        if (IsForwarded(nameof(Apply), manifest))
            return;
        var file = Path.Combine(Folder, $"{Guid.NewGuid():N}.yaml");
        File.WriteAllText(file, manifest);
        Kubectl("apply", "--server-side", "-f", file);
        if (manifest.Contains("CustomResourceDefinition", StringComparison.Ordinal))
            Kubectl("wait", "--for=condition=Established", "--timeout=30s", "crd", "--all");
    }

    /// <summary>
    /// Takes all versions but the newest from the storage, and what the server remembers of them with it; it is ready again when this
    /// returns.
    /// </summary>
    public void Forget()
    {
        var answer = Etcd("kv/range", """{"key": "AA=="}""");
        var revision = answer.RootElement.GetProperty("header").GetProperty("revision").GetString();
        Etcd("kv/compaction", $$"""{"revision": "{{revision}}", "physical": true}""");
        Kill();
        Restart();
    }

    /// <summary>Saves a snapshot of its etcd.</summary>
    public void BackUp()
    {
        if (!IsForwarded(nameof(BackUp)))
            LabCommand.Run(Path.Combine(Assets, "etcdctl"), "--endpoints", EtcdUrl, "snapshot", "save", BackupFile);
    }

    /// <summary>Restores the snapshot with a bumped revision, as Kubernetes' documentation advises. The API server is ready when this returns.</summary>
    public void Restore()
    {
        if (IsForwarded(nameof(Restore)))
            return;
        Kill();
        var highest = Write();
        End(ref _etcd);
        LabCleanup.DeleteFolder(EtcdData);
        LabCommand.Run(Path.Combine(Assets, "etcdctl"), "snapshot", "restore", BackupFile, "--data-dir", EtcdData);
        _etcd = LaunchEtcd();
        LabCommand.Run(Path.Combine(Assets, "etcdctl"), "--endpoints", EtcdUrl, "--dial-timeout=25s", "--command-timeout=25s", "get", "health");
        // This etcdctl has no --bump-revision.
        for (var revision = 0L; revision <= highest;)
            revision = Write();
        Forget();

        long Write() => long.Parse(
            Etcd("kv/put", """{"key": "bGFi"}""").RootElement.GetProperty("header").GetProperty("revision").GetString()!, CultureInfo.InvariantCulture);
    }

    /// <summary>Runs kubectl as the admin; for as long as its own <c>--timeout</c> says, if there is one.</summary>
    public string Kubectl(params string[] arguments)
    {
        var kubectl = File.Exists(Path.Combine(Assets, "kubectl")) ? Path.Combine(Assets, "kubectl") : "kubectl";
        var isPatient = arguments.Any(a => a.StartsWith("--timeout=", StringComparison.Ordinal));
        return LabCommand.Run(kubectl, ["--kubeconfig", AdminKubeconfig, .. arguments], null, null, isPatient ? Timeout.InfiniteTimeSpan : null);
    }

    public void Dispose() => _cleanup.Dispose();

    /// <summary>Calls a method outside this guest, if the control plane runs there.</summary>
    private bool IsForwarded(string method, params string[] arguments) => _remote?.Call(method, arguments) is not null;

    private Process LaunchEtcd()
    {
        var peer = string.Create(CultureInfo.InvariantCulture, $"http://127.0.0.1:{_etcdPeerPort}");
        return Launch("etcd",
        [
            Path.Combine(Assets, "etcd"), "--data-dir", EtcdData, "--logger=zap", "--log-level=warn",
            "--listen-client-urls", EtcdUrl, "--advertise-client-urls", EtcdUrl, "--unsafe-no-fsync",
            // As kubeadm sets it. The API server's bookmarks advance only when etcd reports progress.
            "--experimental-watch-progress-notify-interval=5s",
            "--listen-peer-urls", peer, "--initial-advertise-peer-urls", peer, "--initial-cluster", $"default={peer}",
        ]);
    }

    private Process LaunchServer() => Launch("kube-apiserver",
    [
        Path.Combine(Assets, "kube-apiserver"),
        $"--etcd-servers={EtcdUrl}",
        "--bind-address=127.0.0.1", "--advertise-address=192.0.2.1",
        string.Create(CultureInfo.InvariantCulture, $"--secure-port={Port}"),
        $"--tls-cert-file={Path.Combine(Folder, "server.pem")}", $"--tls-private-key-file={Path.Combine(Folder, "server.key")}",
        $"--client-ca-file={CaFile}", $"--token-auth-file={Path.Combine(Folder, "tokens.csv")}", $"--service-cluster-ip-range={_serviceCidrs}",
        "--service-account-issuer=https://kubernetes.default.svc", $"--service-account-key-file={ServiceAccountKey}",
        $"--service-account-signing-key-file={ServiceAccountKey}",
        // The aggregation layer, as kubeadm sets it up.
        $"--requestheader-client-ca-file={FrontProxyFolder}/ca.pem", "--requestheader-allowed-names=front-proxy-client",
        "--requestheader-username-headers=X-Remote-User", "--requestheader-group-headers=X-Remote-Group", "--requestheader-extra-headers-prefix=X-Remote-Extra-",
        $"--proxy-client-cert-file={FrontProxyFolder}/front-proxy-client.pem", $"--proxy-client-key-file={FrontProxyFolder}/front-proxy-client.key",
        // Without controllers no namespace has a service account, and no kubelet is there to be kept in bounds.
        .. _hasControllers
            ? ["--authorization-mode=Node,RBAC", "--enable-admission-plugins=NodeRestriction", .. ForKubelets()]
            : (string[])["--authorization-mode=RBAC", "--disable-admission-plugins=ServiceAccount"],
        "--endpoint-reconciler-type=none", "--allow-privileged=true", $"--cert-dir={Folder}", .. AuditArguments(), .. Arguments,
    ]);

    private Process Launch(string name, List<string> command)
    {
        var log = Path.Combine(Folder, $"{name}.log");
        var start = new ProcessStartInfo("/bin/sh", ["-c", "log=$1; shift; exec \"$@\" >>\"$log\" 2>&1", "sh", log, .. command]);
        // Go's garbage collector otherwise runs dozens of times while a server starts.
        start.Environment["GOGC"] = "400";
        var process = Process.Start(start) ?? throw new LabException(name, -1, "the process did not start");
        File.WriteAllText(Path.Combine(Folder, $"{name}.pid"), process.Id.ToString(CultureInfo.InvariantCulture));
        return process;
    }

    /// <summary>One request to the JSON gateway of the server's etcd.</summary>
    private JsonDocument Etcd(string call, string body)
    {
        return JsonDocument.Parse(Send(new HttpRequestMessage(HttpMethod.Post, $"{EtcdUrl}/v3/{call}") { Content = new StringContent(body) }));
    }

    /// <summary>One request as the admin. Polling with kubectl would take more processor time than the server's start.</summary>
    private string Get(string path) => Send(new HttpRequestMessage(HttpMethod.Get, Local + path) { Headers = { Authorization = new("Bearer", _adminToken) } });

    private string Send(HttpRequestMessage request)
    {
        using var client = new HttpClient(new SocketsHttpHandler { UseProxy = false, SslOptions = { CertificateChainPolicy = _authority.Trust } });
        try
        {
            using var response = client.Send(request);
            var body = new StreamReader(response.Content.ReadAsStream()).ReadToEnd();
            return response.IsSuccessStatusCode ? body : throw new LabException($"{request.Method} {request.RequestUri}", (int)response.StatusCode, body);
        }
        catch (Exception e) when (e is HttpRequestException or OperationCanceledException)
        {
            throw new LabException($"{request.Method} {request.RequestUri}", 0, e.Message);
        }
    }

    private void AwaitReady()
    {
        var why = "";
        try
        {
            LabWait.Until(
                () =>
                {
                    if (_server!.HasExited)
                        throw new LabException("kube-apiserver", _server.ExitCode, Tail("kube-apiserver"));
                    try
                    {
                        return Get("/readyz") == "ok" && Get("/api/v1/namespaces/default").Length > 0;
                    }
                    catch (LabException e)
                    {
                        why = e.Message;
                        return false;
                    }
                }, "kube-apiserver is ready", StartWithin);
        }
        catch (LabException e)
        {
            throw new LabException("kube-apiserver", 0, $"{e.Message}: {why}\n{Tail("kube-apiserver")}\n{Tail("etcd")}");
        }
    }

    private string Tail(string name) => string.Join('\n', File.ReadLines(Path.Combine(Folder, $"{name}.log")).TakeLast(5));

    private static void End(ref Process? process)
    {
        if (process is null)
            return;
        process.Kill();
        process.WaitForExit();
        process.Dispose();
        process = null;
    }

    private void Remove()
    {
        Array.ForEach(_ports, port => port.Dispose());
        _remote?.Dispose();
        EndControllers();
        End(ref _server);
        End(ref _etcd);
        LabCleanup.DeleteFolder(Folder);
    }
}
