using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Amazon.Runtime;
using Amazon.S3;
using Fabric.Archive;
using Fabric.HistoryServer;
using Fabric.Lab;

namespace Fabric.Cli.Tests;

/// <summary>SeaweedFS on the loopback address, with one bucket.</summary>
public sealed class SeaweedServer : IAsyncLifetime
{
    private static readonly BasicAWSCredentials s_credentials = new("tests", "password");

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t");
    private Process? _process;
    private Uri? _endpoint;

    public async Task InitializeAsync()
    {
        if (LabCommand.Run(Path.Combine(LabCheckout.Root, "scripts", "install-seaweedfs.sh")).Trim() is not { Length: > 0 } program)
            return;
        await File.WriteAllTextAsync(Path.Combine(_folder.FullName, "s3.json"),
            """{"identities": [{"name": "tests", "credentials": [{"accessKey": "tests", "secretKey": "password"}], "actions": ["Admin"]}]}""");
        var listeners = new[] { "s3", "master", "volume", "filer" }.SelectMany(part => new[] { $"{part}.port", $"{part}.port.grpc" })
            .Select(option => (Option: option, Socket: new TcpListener(IPAddress.Loopback, 0))).ToList();
        listeners.ForEach(listener => listener.Socket.Start());
        _endpoint = new Uri($"http://{listeners[0].Socket.LocalEndpoint}");
        string[] arguments =
        [
            "-c", "exec \"$@\" >log 2>&1", "-", program, "server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false", "-s3",
            "-s3.config=s3.json", "-s3.port.iceberg=0", "-s3.localSocket=s3.sock", "-filer.localSocket=filer.sock", "-master.volumeSizeLimitMB=64", "-volume.max=32",
            .. listeners.Select(listener => $"-{listener.Option}={((IPEndPoint)listener.Socket.LocalEndpoint).Port}"),
        ];
        listeners.ForEach(listener => listener.Socket.Dispose());
        _process = Process.Start(new ProcessStartInfo("sh", arguments) { WorkingDirectory = _folder.FullName });
        await LabWait.UntilAsync(IsWritableAsync, "SeaweedFS stores an object", TimeSpan.FromMinutes(2));
    }

    public async Task DisposeAsync()
    {
        _process?.Kill();
        await (_process?.WaitForExitAsync() ?? Task.CompletedTask);
        _folder.Delete(recursive: true);
    }

    /// <summary>A new prefix of the bucket.</summary>
    internal S3Store Open(AWSCredentials? credentials = null)
    {
        Skip.If(_endpoint is null, "SeaweedFS is not installed");
        return new S3Store(new Uri($"s3://history/{Guid.NewGuid()}"), _endpoint, "us-east-1", credentials ?? s_credentials);
    }

    private async Task<bool> IsWritableAsync()
    {
        using var client = new AmazonS3Client(s_credentials, new AmazonS3Config { ServiceURL = $"{_endpoint}", ForcePathStyle = true, MaxErrorRetry = 0 });
        using var store = Open();
        try
        {
            if ((await client.ListBucketsAsync()).Buckets is not [_, ..])
                await client.PutBucketAsync("history");
            await store.PutAsync("probe", new byte[1 << 16], default);
            return true;
        }
        catch (Exception e) when (e is HttpRequestException or AmazonServiceException or ArchiveException)
        {
            return false;
        }
    }
}
