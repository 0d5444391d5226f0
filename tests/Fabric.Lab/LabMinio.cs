using System.Diagnostics;
using System.Net;
using System.Net.Sockets;

namespace Fabric.Lab;

/// <summary>MinIO of 2024 on the loopback address, with one bucket.</summary>
public sealed class LabMinio : IDisposable
{
    public const string Bucket = "history", User = "tests", Password = "password";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("fab-t");
    private readonly Process _process;

    private LabMinio(string program)
    {
        using (var listener = new TcpListener(IPAddress.Loopback, 0))
        {
            listener.Start();
            Endpoint = new Uri($"http://{listener.LocalEndpoint}");
        }
        _folder.CreateSubdirectory($"data/{Bucket}");
        _process = Process.Start(new ProcessStartInfo("sh", ["-c", "exec \"$@\" >log 2>&1", "-", program, "server", "--address", Endpoint.Authority, "data"])
        {
            WorkingDirectory = _folder.FullName,
            Environment =
            {
                ["HOME"] = _folder.FullName, ["MINIO_ROOT_USER"] = User, ["MINIO_ROOT_PASSWORD"] = Password, ["MINIO_UPDATE"] = "off", ["MINIO_BROWSER"] = "off",
            },
        })!;
    }

    public Uri Endpoint { get; }

    /// <returns>Null if it can't be installed.</returns>
    public static async Task<LabMinio?> StartAsync()
    {
        if (LabCommand.Run(Path.Combine(LabCheckout.Root, "scripts", "install-minio.sh")).Trim() is not { Length: > 0 } program)
            return null;
        var server = new LabMinio(program);
        try
        {
            await LabWait.UntilAsync(server.IsReadyAsync, "MinIO is ready", TimeSpan.FromMinutes(2));
            return server;
        }
        catch
        {
            server.Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
        _folder.Delete(recursive: true);
    }

    private async Task<bool> IsReadyAsync()
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        try
        {
            using var response = await http.GetAsync(new Uri(Endpoint, "/minio/health/cluster"));
            return response.IsSuccessStatusCode;
        }
        catch (HttpRequestException)
        {
            return false;
        }
    }
}
