namespace Fabric.Lab;

/// <summary>Wireshark's reader, as a reference for capture files.</summary>
public static class Tshark
{
    private static readonly TimeSpan s_deadline = TimeSpan.FromMinutes(2);

    /// <summary>One row for each packet that matches a display filter. A field that occurs in several headers has commas between its values.</summary>
    /// <exception cref="LabException">The file is damaged.</exception>
    public static string[][] Read(string file, string filter, params string[] fields) =>
    [
        .. LabCommand.Run("tshark", ["-n", "-r", file, "-Y", filter, "-T", "fields", .. fields.SelectMany(field => (string[])["-e", field])], null,
            deadline: s_deadline).Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(row => row.Split('\t')),
    ];
}
