namespace Fabric.DomainNames.Agent;

/// <summary>The answers that wait for <see cref="LookupFailures"/>. A pod may take as much as it leaves free, so a quieter one has room. Thread-safe.</summary>
internal sealed class LookupQueue
{
    public const int MaxPerPod = 4096;

    private readonly Lock _lock = new();
    private readonly Dictionary<uint, int> _countByPort = [];
    private List<LookupAnswer> _answers = [];
    private Dictionary<uint, long> _dropped = [];

    public void Add(LookupAnswer answer)
    {
        lock (_lock)
        {
            var (taken, free) = (_countByPort.GetValueOrDefault(answer.Port), 2 * MaxPerPod - _answers.Count);
            if (taken >= free)
            {
                _dropped[answer.Port] = _dropped.GetValueOrDefault(answer.Port) + 1;
                return;
            }
            _countByPort[answer.Port] = taken + 1;
            _answers.Add(answer);
        }
    }

    /// <summary>Empties the queue.</summary>
    /// <returns>The answers in the order of their arrival, and the number of dropped ones by port.</returns>
    public (List<LookupAnswer> Answers, Dictionary<uint, long> Dropped) Take()
    {
        lock (_lock)
        {
            var taken = (_answers, _dropped);
            (_answers, _dropped) = ([], []);
            _countByPort.Clear();
            return taken;
        }
    }
}
