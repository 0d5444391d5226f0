using System.Diagnostics;
using System.Text.Json;
using Fabric.Lab;

namespace Fabric.Bench;

/// <summary>The guest of scripts/guest.sh, which has the kernel datapath.</summary>
internal static class Guest
{
    /// <summary>Debian's kernel in QEMU, whose clock advances by a nanosecond for each instruction.</summary>
    public const string Debian = "debian";

    /// <summary>The guest that this process runs in, or null.</summary>
    public static string? Current => Environment.GetEnvironmentVariable("LAB_GUEST");

    /// <summary>Runs a benchmark in a guest, and adds its rows.</summary>
    /// <param name="kind">Null for the script's default.</param>
    public static async Task RunAsync(Results results, string? kind, params string[] arguments)
    {
        var folder = Directory.CreateTempSubdirectory("fab-t-bench-");
        try
        {
            var file = Path.Combine(folder.FullName, "rows.json");
            string[] command = ["dotnet", typeof(Guest).Assembly.Location, .. arguments, .. Scale.Of<string[]>([], ["--smallest"]), "--json", file];
            var start = new ProcessStartInfo(Path.Combine(LabCheckout.Root, "scripts", "guest.sh"), command)
            {
                Environment = { ["GUEST_WRITABLE"] = folder.FullName, ["LAB_DATAPATH"] = LabDatapath.Kernel.Name },
                RedirectStandardOutput = true,
            };
            if (kind is not null)
                start.Environment["GUEST"] = kind;
            using var guest = Process.Start(start)!;
            await guest.StandardOutput.ReadToEndAsync();
            await guest.WaitForExitAsync();
            if (guest.ExitCode != 0)
                throw new InvalidOperationException($"the guest ended with {guest.ExitCode}");
            foreach (var row in JsonSerializer.Deserialize(await File.ReadAllTextAsync(file), ResultJson.Default.IReadOnlyListResultRow)!)
                results.Add(row);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }
}
