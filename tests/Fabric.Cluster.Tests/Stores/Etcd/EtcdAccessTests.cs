using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using Fabric.Actors;
using Fabric.Cluster.EtcdApi;
using Fabric.Contracts;
using Fabric.Lab;
using Fabric.Messages;
using Microsoft.Extensions.Time.Testing;

namespace Fabric.Cluster.Tests;

/// <summary>Who may speak to etcd: passwords, tokens, certificates, and what a refusal says.</summary>
[Trait("Tier", "release")]
public sealed class EtcdAccessTests
{
    private const string Login = "/etcdserverpb.Auth/Authenticate";

    private static readonly PersistenceId A = new("mesh", "a");

    private readonly SampleAppends _appends = new();

    [SkippableFact]
    public async Task A_user_with_a_password_reads_writes_and_watches_after_its_token_has_expired()
    {
        using var etcd = StartWithUsers();
        using var password = new PasswordFile("pw&1\n");
        await using var store = Open(etcd, $"?user=fab&password-file={password.Path}");
        await AppendAsync(store, 0);
        using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        await using var watch = store.WatchAsync(A, 1, patience.Token).GetAsyncEnumerator();
        Assert.True(await watch.MoveNextAsync());
        // That ends all tokens that were given before.
        etcd.Ctl("--user", "root:root", "auth", "disable");
        etcd.Ctl("auth", "enable");
        Assert.Equal(1, (await store.ReadHeadAsync(A, default)).LastSequenceNr);
        var next = watch.MoveNextAsync();
        await AppendAsync(store, 1);
        Assert.True(await next);
        etcd.Ctl("--user", "root:root", "auth", "disable");
        etcd.Ctl("auth", "enable");
        // A further watch makes a new request, with the token of before.
        next = watch.MoveNextAsync();
        await using var leases = store.WatchLeasesAsync("node/", patience.Token).GetAsyncEnumerator();
        Assert.True(await leases.MoveNextAsync());
        var change = leases.MoveNextAsync();
        await AppendAsync(store, 2);
        Assert.IsType<LeaseOutcome.Done>(
            await store.PutLeaseAsync("node/a", "1"u8.ToArray(), TimeSpan.FromSeconds(10), 0, default));
        Assert.True(await next);
        Assert.Equal(3, watch.Current.SequenceNr);
        Assert.True(await change);
    }

    [SkippableFact]
    public async Task A_watch_resumes_after_a_change_of_etcd_users_invalidates_all_tokens()
    {
        const string Watch = "/etcdserverpb.Watch/Watch";
        using var etcd = StartWithUsers();
        await using var proxy = await LabProxy.StartAsync(etcd.Endpoints[0]);
        await using var store = Open($"etcd://{proxy.Endpoint}?user=fab:pw%261");
        await using var other = Open(etcd, "?user=fab:pw%261");
        await AppendAsync(other, 0);
        using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        await using var watch = store.WatchAsync(A, 1, patience.Token).GetAsyncEnumerator();
        Assert.True(await watch.MoveNextAsync());
        var next = watch.MoveNextAsync();
        await LabWait.UntilAsync(() => Task.FromResult(proxy.OpenCallsTo(Watch) == 1), "the watch is open");
        etcd.Ctl("--user", "root:root", "user", "add", "another:pw");
        proxy.Cut(Watch);
        await AppendAsync(other, 1);
        Assert.True(await next);
        Assert.Equal(2, watch.Current.SequenceNr);
    }

    [SkippableFact]
    public async Task Concurrent_calls_share_one_login_even_after_the_token_has_expired()
    {
        using var etcd = StartWithUsers();
        await using var proxy = await LabProxy.StartAsync(etcd.Endpoints[0]);
        await using var store = Open($"etcd://{proxy.Endpoint}?user=fab:pw%261", new FakeTimeProvider());
        await ReadConcurrentlyAsync();
        Assert.Equal(1, proxy.RequestsTo(Login));

        etcd.Ctl("--user", "root:root", "auth", "disable");
        etcd.Ctl("auth", "enable");
        await ReadConcurrentlyAsync();
        Assert.Equal(2, proxy.RequestsTo(Login));

        Task ReadConcurrentlyAsync() => Task.WhenAll(Enumerable.Range(0, 20).Select(_ => store.ReadHeadAsync(A, default).AsTask()));
    }

    [SkippableTheory]
    [InlineData(false, 1)]
    [InlineData(true, 2)]
    public async Task A_slow_login_outlives_its_call_and_only_a_lost_one_is_repeated(bool isLost, int logins)
    {
        using var etcd = StartWithUsers();
        await using var proxy = await LabProxy.StartAsync(etcd.Endpoints[0]);
        var (time, busy) = (new FakeTimeProvider(), new TaskCompletionSource());
        await using var store = Open($"etcd://{proxy.Endpoint}?user=fab:pw%261", time);
        proxy.Hold(Login, busy.Task);
        var refusal = RefusalAsync(store);
        await LabWait.UntilAsync(() => Task.FromResult(proxy.RequestsTo(Login) == 1), "the login has begun");
        time.Advance(EtcdClusterStore.CallTimeout);
        Assert.Contains("no answer yet to the login of user fab", await refusal);

        proxy.Hold(Login, Task.CompletedTask);
        if (isLost)
            time.Advance(EtcdLogin.Timeout);
        else
            busy.SetResult();
        await AppendAsync(store, 0);
        Assert.Equal(logins, proxy.RequestsTo(Login));
    }

    [SkippableFact]
    public async Task A_write_goes_to_the_next_member_if_the_first_does_not_answer_the_login()
    {
        using var etcd = StartWithUsers();
        await using var proxy = await LabProxy.StartAsync(etcd.Endpoints[0]);
        var time = new FakeTimeProvider();
        await using var store = Open($"etcd://{proxy.Endpoint},{etcd.Endpoints[0]}?user=fab:pw%261", time);
        proxy.Hold(Login, new TaskCompletionSource().Task);
        var write = store.PutLeaseAsync("node/a", "1"u8.ToArray(), TimeSpan.FromSeconds(10), 0, default);
        await LabWait.UntilAsync(() => Task.FromResult(proxy.RequestsTo(Login) == 1), "the login has begun");
        time.Advance(EtcdClusterStore.CallTimeout / 2);
        Assert.IsType<LeaseOutcome.Done>(await write);
    }

    [SkippableFact]
    public async Task A_new_password_is_read_from_its_file()
    {
        using var etcd = StartWithUsers();
        using var password = new PasswordFile("pw&1\n");
        await using var store = Open(etcd, $"?user=fab&password-file={password.Path}");
        await AppendAsync(store, 0);
        string[] root = ["--user", "root:root", "user"];
        etcd.Ctl([.. root, "delete", "fab"]);
        etcd.Ctl([.. root, "add", "fab:pw&2"]);
        etcd.Ctl([.. root, "grant-role", "fab", "fab"]);
        Assert.Contains("user or password of --cluster-store is wrong", await RefusalAsync(store));
        File.WriteAllText(password.Path, "pw&2\n");
        await AppendAsync(store, 1);
    }

    [SkippableFact]
    public async Task A_password_in_the_uri_is_percent_decoded_and_never_shown()
    {
        using var etcd = StartWithUsers();
        var uri = ClusterStoreUri.Parse($"{etcd.Uri}?user=fab:pw%261");
        Assert.Equal($"{etcd.Uri}?user=fab:***", uri.ToString());
        await using var store = (EtcdClusterStore)uri.Open("default", TimeProvider.System);
        await AppendAsync(store, 0);
    }

    [SkippableFact]
    public async Task Each_refusal_says_what_to_do()
    {
        using var etcd = StartWithUsers();
        await using var nobody = Open(etcd, "");
        Assert.Contains("add user=NAME", await RefusalAsync(nobody));
        await using var wrong = Open(etcd, "?user=fab:wrong");
        Assert.Contains("user or password of --cluster-store is wrong", await RefusalAsync(wrong));
        await using var elsewhere = Open(etcd, "?prefix=/other&user=fab:pw%261");
        Assert.Contains("readwrite on the whole prefix", await RefusalAsync(elsewhere));
        using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        await using var watch = elsewhere.WatchLeasesAsync("node/", patience.Token).GetAsyncEnumerator();
        Assert.Contains("permission denied", (await Assert.ThrowsAsync<JournalException>(async () => await watch.MoveNextAsync())).Message);
        await using var gone = Open(etcd, "?user=fab:pw%261");
        await AppendAsync(gone, 0);
        etcd.Ctl("--user", "root:root", "user", "revoke-role", "fab", "fab");
        Assert.Contains("permission denied", Assert.IsType<AppendOutcome.Unknown>(await gone.AppendAsync(_appends.Next(A, 1), default)).Reason);
    }

    [SkippableFact]
    public async Task Credentials_are_ignored_until_etcd_enables_authentication()
    {
        using var etcd = StartWithUsers(isOn: false);
        await using var store = Open(etcd, "?user=fab:pw%261");
        await AppendAsync(store, 0);
        etcd.Ctl("auth", "enable");
        await AppendAsync(store, 1);
    }

    [SkippableFact]
    public async Task Mutual_TLS_authenticates_client_and_server()
    {
        Skip.If(LabEtcd.Missing is not null, LabEtcd.Missing);
        using var certificates = new LabCertificates();
        using var foreign = new LabCertificates();
        using var etcd = LabEtcd.Start(1, new LabEtcdOptions(certificates.Folder));
        await using (var store = Open(etcd, $"?{certificates.Options}"))
        {
            await AppendAsync(store, 0);
            using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(30));
            await using var watch = store.WatchAsync(A, 1, patience.Token).GetAsyncEnumerator();
            Assert.True(await watch.MoveNextAsync());
        }
        await using var stranger = Open(etcd, $"?ca={foreign.Folder}/ca.pem");
        Assert.Contains("ca=PATH", await RefusalAsync(stranger));
        await using var uncertified = Open(etcd, $"?ca={certificates.Folder}/ca.pem");
        Assert.Contains(etcd.Endpoints[0], await RefusalAsync(uncertified));
    }

    [SkippableFact]
    public async Task A_client_without_TLS_is_told_to_add_the_CA()
    {
        Skip.If(LabEtcd.Missing is not null, LabEtcd.Missing);
        using var certificates = new LabCertificates();
        using var etcd = LabEtcd.Start(1, new LabEtcdOptions(certificates.Folder));
        var patience = TimeSpan.FromMinutes(1);
        using var plain = new EtcdClient(SharedEtcd.Options(etcd.Uri), TimeProvider.System, patience, patience);
        // The exception depends on how far the client has come when etcd closes the connection.
        for (var round = 0; round < 300; round++)
        {
            var refusal = await Assert.ThrowsAsync<EtcdException>(() => plain.RangeAsync(new RangeRequest(), default));
            Assert.All(refusal.Message.Split("; before that "), attempt => Assert.EndsWith("if it speaks TLS: add ca=PATH to --cluster-store", attempt));
        }
    }

    [Fact]
    public async Task A_refused_connection_is_not_blamed_on_TLS()
    {
        // A socket that is bound but does not listen refuses connections, and keeps other tests from taking the port.
        using var closed = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        closed.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        await using var store = Open($"etcd://{closed.LocalEndPoint}", new FakeTimeProvider());
        var refusal = await RefusalAsync(store);
        Assert.Contains("Connection refused", refusal);
        Assert.DoesNotContain("TLS", refusal);
    }

    [SkippableFact]
    public async Task Certificates_from_a_new_CA_are_reloaded_while_the_store_is_open()
    {
        Skip.If(LabEtcd.Missing is not null, LabEtcd.Missing);
        using var certificates = new LabCertificates();
        using var etcd = LabEtcd.Start(1, new LabEtcdOptions(certificates.Folder));
        await using var store = Open(etcd, $"?{certificates.Options}");
        await AppendAsync(store, 0);
        etcd.Kill(0);
        certificates.Issue();
        etcd.Restart(0);
        await AppendAsync(store, 1);
        using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        await using var watch = store.WatchAsync(A, 2, patience.Token).GetAsyncEnumerator();
        Assert.True(await watch.MoveNextAsync());
    }

    [SkippableFact]
    public async Task A_client_certificate_identifies_the_user()
    {
        Skip.If(LabEtcd.Missing is not null, LabEtcd.Missing);
        using var certificates = new LabCertificates();
        using var etcd = LabEtcd.Start(1, new LabEtcdOptions(certificates.Folder));
        AddUsers(etcd, LabCertificates.ClientName);
        etcd.Ctl("auth", "enable");
        await using var store = Open(etcd, $"?{certificates.Options}");
        await AppendAsync(store, 0);
        using var patience = new CancellationTokenSource(TimeSpan.FromSeconds(30));
        await using var watch = store.WatchAsync(A, 1, patience.Token).GetAsyncEnumerator();
        Assert.True(await watch.MoveNextAsync());
        etcd.Ctl("--user", "root:root", "user", "revoke-role", LabCertificates.ClientName, "fab");
        Assert.Contains("permission denied", await RefusalAsync(store));
    }

    [SkippableFact]
    public async Task A_signed_token_that_has_expired_is_replaced()
    {
        Skip.If(LabEtcd.Missing is not null, LabEtcd.Missing);
        var folder = Directory.CreateTempSubdirectory("fab-t-jwt-").FullName;
        using var key = RSA.Create(2048);
        File.WriteAllText($"{folder}/public.pem", key.ExportSubjectPublicKeyInfoPem());
        File.WriteAllText($"{folder}/private.pem", key.ExportRSAPrivateKeyPem());
        try
        {
            using var etcd = LabEtcd.Start(1, new LabEtcdOptions
            {
                // A token ends at a whole second, and a new one must outlive the attempt that fetched it.
                Arguments = ["--auth-token", $"jwt,pub-key={folder}/public.pem,priv-key={folder}/private.pem,sign-method=RS256,ttl=3s"],
            });
            AddUsers(etcd, "fab");
            etcd.Ctl("auth", "enable");
            await using var proxy = await LabProxy.StartAsync(etcd.Endpoints[0]);
            await using var store = Open($"etcd://{proxy.Endpoint}?user=fab:pw%261");
            for (var number = 0; proxy.RequestsTo(Login) < 3; number++)
                await AppendAsync(store, number);
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }

    [Fact]
    public void Missing_or_invalid_files_are_named_when_the_store_is_opened()
    {
        using var certificates = new LabCertificates();
        var absent = Assert.Throws<JournalException>(() => Open("etcd://127.0.0.1:1?ca=/no/such/ca.pem"));
        Assert.Contains("ca=/no/such/ca.pem", absent.Message);
        var empty = Assert.Throws<JournalException>(() => Open($"etcd://127.0.0.1:1?ca={certificates.Folder}/client.key"));
        Assert.Contains("no certificate", empty.Message);
    }

    private static LabEtcd StartWithUsers(bool isOn = true)
    {
        Skip.If(LabEtcd.Missing is not null, LabEtcd.Missing);
        var etcd = LabEtcd.Start();
        AddUsers(etcd, "fab");
        if (isOn)
            etcd.Ctl("auth", "enable");
        return etcd;
    }

    private static void AddUsers(LabEtcd etcd, string user)
    {
        etcd.Ctl("user", "add", "root:root");
        etcd.Ctl("user", "grant-role", "root", "root");
        etcd.Ctl("role", "add", "fab");
        etcd.Ctl("role", "grant-permission", "fab", "--prefix=true", "readwrite", "/fabric/");
        etcd.Ctl("user", "add", $"{user}:pw&1");
        etcd.Ctl("user", "grant-role", user, "fab");
    }

    private static EtcdClusterStore Open(LabEtcd etcd, string more) => Open(etcd.Uri + more);

    private static EtcdClusterStore Open(string uri, TimeProvider? time = null) =>
        EtcdClusterStore.Open(SharedEtcd.Options(uri), "default", time ?? TimeProvider.System);

    private static async Task<string> RefusalAsync(EtcdClusterStore store)
    {
        var refusal = await Assert.ThrowsAsync<JournalException>(async () => await store.ReadHeadAsync(A, default));
        Assert.True(refusal.IsTransient);
        return refusal.Message;
    }

    private async Task AppendAsync(EtcdClusterStore store, long expected)
    {
        var outcome = await store.AppendAsync(_appends.Next(A, expected), default);
        Assert.True(outcome is AppendOutcome.Appended, $"after {expected} events: {outcome}");
    }

    private sealed class PasswordFile : IDisposable
    {
        public PasswordFile(string text) => File.WriteAllText(Path, text);

        public string Path { get; } = System.IO.Path.GetTempFileName();

        public void Dispose() => File.Delete(Path);
    }
}
