using System.Collections.Immutable;

namespace Fabric.Services.Agent;

/// <summary>The object changes behind each changed frontend (a Service port), until the journal has them. Each is a sentence.</summary>
public sealed class FrontendCauses
{
    /// <summary>Limits the memory while the journal can't be written. The latest changes are kept.</summary>
    private const int MaxReasons = 10;

    private readonly Dictionary<uint, ImmutableArray<string>> _reasons = [];

    public IEnumerable<string> Of(uint frontend) => _reasons.GetValueOrDefault(frontend, []);

    public void Add(uint frontend, ImmutableArray<string> reasons)
    {
        if (!reasons.IsEmpty)
            _reasons[frontend] = Merge(_reasons.GetValueOrDefault(frontend, []), reasons);
    }

    /// <summary>Takes back the causes of a write that has failed.</summary>
    public void Restore(FrontendCauses earlier)
    {
        foreach (var (frontend, reasons) in earlier._reasons)
            _reasons[frontend] = Merge(reasons, _reasons.GetValueOrDefault(frontend, []));
    }

    internal static ImmutableArray<string> Merge(ImmutableArray<string> earlier, ImmutableArray<string> later) =>
        earlier.IsEmpty ? later : [.. earlier.Except(later).Concat(later).TakeLast(MaxReasons)];
}
